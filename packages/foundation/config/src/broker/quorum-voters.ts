// Parses `controller.quorum.voters`: `id@host:port`, separated by commas, as in Kafka. The IDs are node IDs,
// and the addresses are those of the PEER listeners. The setting has the initial voters only; later changes
// are in the metadata log.

import { MAX_INT32 } from '@tidemark/core';
import { hostAndPort } from './listeners.ts';

export interface ConfiguredVoter {
  readonly nodeId: number;
  /** IPv6 addresses have no brackets. */
  readonly host: string;
  readonly port: number;
}

/** The maximum number of voters, equal to `MAX_VOTERS` in the raft package. */
const MAX_CONFIGURED_VOTERS = 9;

type ParsedVoter =
  | { readonly ok: true; readonly voter: ConfiguredVoter }
  | { readonly ok: false; readonly cause: string; readonly remedy: string };

const SYNTAX = /^(\d{1,10})@(\[[0-9a-fA-F:.]+\]|[^:/@\s]+):(\d{1,5})$/;
const MAX_NODE_ID = MAX_INT32;

function parseVoter(text: string): ParsedVoter {
  const match = SYNTAX.exec(text);
  if (match === null) {
    const cause = `${JSON.stringify(text)} is not a voter`;
    return { ok: false, cause, remedy: 'Use id@host:port, for example 1@node-1:9291.' };
  }
  const nodeId = Number(match[1]);
  if (nodeId > MAX_NODE_ID) {
    return { ok: false, cause: `node id ${nodeId} is out of range`, remedy: `Use 0 to ${MAX_NODE_ID}.` };
  }
  const port = Number(match[3]);
  if (port < 1 || port > 65535) {
    const remedy = 'Use the port of the node’s PEER listener, 1 to 65535.';
    return { ok: false, cause: `port ${port} is out of range`, remedy };
  }
  const host = match[2]!.replace(/^\[|\]$/g, '');
  if (host === '0.0.0.0' || host === '::') {
    const cause = `voter ${nodeId} has the address "${host}", which other nodes cannot connect to`;
    return {
      ok: false,
      cause,
      remedy: 'Use the host name or address at which the other nodes can reach it.',
    };
  }
  return { ok: true, voter: { nodeId, host, port } };
}

/** Returns the voters sorted by ID. Throws if a value is invalid. Settings are already validated. */
export function parseVoters(texts: readonly string[]): readonly ConfiguredVoter[] {
  return texts
    .map((text) => {
      const parsed = parseVoter(text);
      if (!parsed.ok) throw new RangeError(`${parsed.cause}. ${parsed.remedy}`);
      return parsed.voter;
    })
    .sort((a, b) => a.nodeId - b.nodeId);
}

/** Checks the syntax and the number of voters, and that IDs and addresses are unique. */
export function checkVoters(
  texts: readonly string[],
): { readonly cause: string; readonly remedy: string } | undefined {
  const addresses = new Map<string, number>();
  const ids = new Set<number>();
  for (const text of texts) {
    const parsed = parseVoter(text);
    if (!parsed.ok) return parsed;
    const { nodeId, host, port } = parsed.voter;
    if (ids.has(nodeId)) {
      return { cause: `lists node ${nodeId} twice`, remedy: 'List each voter once, with its own node.id.' };
    }
    ids.add(nodeId);
    const address = hostAndPort(host, port);
    const other = addresses.get(address);
    if (other !== undefined) {
      const cause = `nodes ${other} and ${nodeId} share ${address}`;
      return { cause, remedy: 'Use the address of each voter’s own PEER listener.' };
    }
    addresses.set(address, nodeId);
  }
  if (texts.length <= MAX_CONFIGURED_VOTERS) return undefined;
  const cause = `lists ${texts.length} voters, above the maximum of ${MAX_CONFIGURED_VOTERS}`;
  return { cause, remedy: 'Use 3 or 5 voters; additional controllers can be observers.' };
}

/** An item of `controller.quorum.bootstrap.servers`: a voter whose ID is not known yet (KIP-853). */
export type BootstrapServer = Omit<ConfiguredVoter, 'nodeId'>;

const withIds = (texts: readonly string[]): readonly string[] => texts.map((text, at) => `${at}@${text}`);

/** Throws if a value is invalid. Settings are already validated. */
export function parseBootstrapServers(texts: readonly string[]): readonly BootstrapServer[] {
  return parseVoters(withIds(texts)).map(({ host, port }) => ({ host, port }));
}

export function checkBootstrapServers(texts: readonly string[]): ReturnType<typeof checkVoters> {
  const invalid = texts.find((text) => !parseVoter(`0@${text}`).ok);
  if (invalid === undefined) return checkVoters(withIds(texts));
  const cause = `${JSON.stringify(invalid)} is not an address that other nodes can connect to`;
  return { cause, remedy: 'Use host:port, for example node-1:9291.' };
}
