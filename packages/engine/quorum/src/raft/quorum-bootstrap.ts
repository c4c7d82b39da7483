// Initial formation of a quorum. A voter is identified by its node id and directory id. Directory ids cannot
// be configured because they do not exist before the first start. Therefore the configured voters exchange
// theirs. Once a node has heard from all of them that they are new, they become the first voters.
//
// A node that lost its disk also looks new. It must not form a second cluster over the data of the first one.
// Therefore all configured voters must be present, and a single node that is not new ends the formation. This
// node is then a voter if the other node lists its directory id among the voters, and otherwise an observer.
// If it replaces a lost disk, it then claims the vote (voter-updater.ts).

import { FieldReader, FieldWriter, flag, MalformedRecord, optional, struct, text } from '@tidemark/codec';
import type { Clock, NodeId, Timer, PeerEndpoint } from '@tidemark/core';
import {
  endpointCodec,
  findVoter,
  replicaCodec,
  votersCodec,
  type ReplicaKey,
  type Voter,
  type VoterSet,
} from '@tidemark/raft';
import type { PeerChannel } from '../peer/peer-router.ts';

interface Hello {
  readonly clusterId: string;
  readonly from: ReplicaKey;
  readonly endpoint: PeerEndpoint;
  /**
   * The voters that the sender knows. Undefined while the sender has a new disk and is waiting to form a
   * quorum.
   */
  readonly voters: VoterSet | undefined;
  readonly isReply: boolean;
}

const VERSION = 1;
const helloCodec = struct<Hello>({
  clusterId: text,
  from: replicaCodec,
  endpoint: endpointCodec,
  voters: optional(votersCodec),
  isReply: flag,
});

const HELLO_EVERY_MS = 200;
/**
 * How long a node's hello message counts towards forming the quorum, in ms. After that, the sender may have
 * been replaced by another process.
 */
const FRESH_FOR_MS = 3_000;

export interface QuorumBootstrapOptions {
  readonly self: ReplicaKey;
  readonly endpoint: PeerEndpoint;
  /** Messages of other clusters are ignored. */
  readonly clusterId: string;
  /** Node ids of the voters that the formation waits for. */
  readonly nodes: readonly NodeId[];
  readonly channel: PeerChannel;
  readonly clock: Clock;
  /** Called with the missing nodes whenever they change. */
  readonly onWaiting: (missing: readonly NodeId[]) => void;
  readonly onPeer: (replica: ReplicaKey, endpoint: PeerEndpoint, isNew: boolean) => void;
}

/**
 * Forms the initial quorum, and responds to the hello messages of other nodes that are trying to form one.
 */
export class QuorumBootstrap {
  readonly #options: QuorumBootstrapOptions;
  readonly #heard = new Map<NodeId, { readonly voter: Voter; readonly atMs: number }>();
  /**
   * What this node says in its hello messages: `nothing` while its state is undetermined, `new` while it
   * waits to form a quorum, and afterwards the voters that the function returns.
   */
  #announcement: 'nothing' | 'new' | (() => VoterSet) = 'nothing';
  #settle: ((voters: VoterSet) => void) | undefined;
  #timer: Timer | undefined;
  #missing = '';

  constructor(options: QuorumBootstrapOptions) {
    this.#options = options;
    options.channel.onMessage(({ from, payload }) => this.#receive(from, payload));
  }

  /** From now on, informs other nodes that this node is not new, and sends them the voters it knows. */
  formed(voters: () => VoterSet): void {
    this.#announcement = voters;
  }

  /**
   * Resolves with the first voters, which may exclude this node. Stays pending while nodes are missing. The
   * caller must store the voters before calling `formed`.
   */
  form(): Promise<VoterSet> {
    return new Promise((resolve) => {
      this.#settle = resolve;
      this.#announcement = 'new';
      this.#hello();
    });
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#settle = undefined;
  }

  #hello(): void {
    const { nodes, self, clock } = this.#options;
    this.#check();
    if (this.#settle === undefined) return;
    for (const node of nodes) if (node !== self.nodeId) this.#announce(node, false);
    this.#timer = clock.setTimer(HELLO_EVERY_MS, () => this.#hello());
  }

  #announce(to: NodeId, isReply: boolean): void {
    const { self, endpoint, clusterId, channel } = this.#options;
    // Stay silent until the disk has been read. If this node claimed to be new, other nodes could form a
    // second cluster over its data. Also stay silent between choosing the first voters and storing them,
    // because the node may no longer be new when the message arrives. The other node will retry.
    if (this.#announcement === 'nothing') return;
    const voters = this.#announcement === 'new' ? undefined : this.#announcement();
    const writer = new FieldWriter();
    writer.byte(0);
    writer.unsigned(VERSION);
    helloCodec.write(writer, { clusterId, from: self, endpoint, voters, isReply });
    channel.sendPrefixed(to, writer.finish());
  }

  #receive(from: NodeId, payload: Uint8Array): void {
    const hello = decodeHello(payload);
    if (hello?.from.nodeId !== from || hello.clusterId !== this.#options.clusterId) return;
    this.#options.onPeer(hello.from, hello.endpoint, hello.voters === undefined);
    if (!hello.isReply) this.#announce(from, true);
    if (this.#settle === undefined) return;
    if (hello.voters === undefined) {
      const voter: Voter = { ...hello.from, endpoint: hello.endpoint };
      this.#heard.set(from, { voter, atMs: this.#options.clock.monotonicMs() });
      this.#check();
    } else if (hello.voters.length > 0) this.#finish(hello.voters);
  }

  #check(): void {
    const { nodes, self, endpoint, clock, onWaiting } = this.#options;
    if (this.#settle === undefined) return;
    const since = clock.monotonicMs() - FRESH_FOR_MS;
    const fresh: Voter[] = [{ ...self, endpoint }];
    for (const { voter, atMs } of this.#heard.values()) {
      if (atMs >= since && nodes.includes(voter.nodeId)) fresh.push(voter);
    }
    const missing = nodes.filter((node) => !fresh.some(({ nodeId }) => nodeId === node));
    if (missing.length === 0) {
      this.#finish(fresh.sort((a, b) => a.nodeId - b.nodeId));
    } else if (missing.join() !== this.#missing) {
      this.#missing = missing.join();
      onWaiting(missing);
    }
  }

  #finish(voters: VoterSet): void {
    const settle = this.#settle;
    this.close();
    this.#announcement = 'nothing';
    settle?.(voters);
  }
}

function decodeHello(payload: Uint8Array): Hello | undefined {
  const reader = new FieldReader(payload);
  try {
    if (reader.unsigned() !== VERSION) return undefined;
    const hello = helloCodec.read(reader);
    return reader.left > 0 ? undefined : hello;
  } catch (error) {
    if (error instanceof MalformedRecord) return undefined;
    throw error;
  }
}

/** Whether `self` is one of the voters. */
export const isAmongVoters = (voters: VoterSet, self: ReplicaKey): boolean =>
  findVoter(voters, self) !== undefined;
