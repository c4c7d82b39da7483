// Sends sequences to a broker over TCP and returns the normalized responses.

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { WireReader } from '@tidemark/codec';
import * as messages from '../../src/generated/apis.ts';
import { FrameDecoder } from '../../src/server/frame-decoder.ts';
import type { RequestOf, ResponseOf } from '../../src/wire/api.ts';
import { responseHeader, responseHeaderVersion } from '../../src/wire/header.ts';
import { encoded } from '../raw-client.ts';
import { normalized, requestOf, type Installation } from './normalize.ts';
import {
  apis,
  phases,
  type AnyApi,
  type Exchange,
  type Json,
  type Sender,
  type Sequence,
  type Step,
} from './sequence.ts';
import { GUEST_LOGIN } from './settings.ts';
import { Symbols } from './symbols.ts';

/** Sequences that run at the same time. Most of them wait for a timer or for the disk. */
const CONCURRENCY = 32;
/** Limit for one step, with its repetitions. */
const STEP_TIMEOUT_MS = 60_000;

/** The response if the broker closes the connection instead of responding. */
const CLOSED = 'connection closed';

export interface Target extends Installation {
  /** The listener without authentication, and the one with SASL. */
  readonly ports: readonly [number, number];
  /** Called after each step. Resolves when the broker has applied the changes that it has acknowledged. */
  readonly settle?: (api: string, connection: Connection) => Promise<void>;
}

export class Connection {
  readonly #socket: Socket;
  readonly #frames = new FrameDecoder(2 ** 26);
  #onChange: () => void = () => undefined;

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('data', (chunk: Buffer) => {
      this.#frames.add(chunk);
      this.#onChange();
    });
    socket.on('error', () => undefined).on('close', () => this.#onChange());
    socket.on('timeout', () => socket.destroy(new Error(`no response within ${STEP_TIMEOUT_MS} ms`)));
  }

  static async open(port: number): Promise<Connection> {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true });
    await once(socket, 'connect');
    return new Connection(socket);
  }

  get isClosed(): boolean {
    return this.#socket.destroyed;
  }

  send(api: AnyApi, version: number, request: unknown): void {
    this.#socket.write(encoded(api, version, request as never));
  }

  /** Returns undefined if the broker closes the connection. Throws if it does not respond. */
  async call<A>(api: A, version: number, request: Partial<RequestOf<A>>): Promise<ResponseOf<A> | undefined> {
    this.send(api as AnyApi, version, request);
    this.#socket.setTimeout(STEP_TIMEOUT_MS);
    let frame: Buffer | undefined;
    while ((frame = this.#frames.next()) === undefined && !this.isClosed) {
      await new Promise<void>((resolve) => (this.#onChange = resolve));
    }
    this.#socket.setTimeout(0);
    const { errored } = this.#socket;
    if (errored !== null && !('code' in errored)) throw errored;
    if (frame === undefined) return undefined;
    const reader = new WireReader(frame);
    responseHeader.read(reader, responseHeaderVersion(api as AnyApi, version));
    return (api as AnyApi).response.read(reader, version) as ResponseOf<A>;
  }

  close(): void {
    this.#socket.destroy();
  }
}

async function connectAs(sender: Sender, { ports }: Target): Promise<Connection> {
  const connection = await Connection.open(ports[sender === 'admin' ? 0 : 1]);
  if (sender !== 'guest') return connection;
  await connection.call(messages.saslHandshake, 1, { mechanism: 'PLAIN' });
  const login = await connection.call(messages.saslAuthenticate, 1, { authBytes: Buffer.from(GUEST_LOGIN) });
  if (login?.errorCode !== 0) throw new Error(`the guest cannot log in: ${login?.errorMessage ?? CLOSED}`);
  return connection;
}

async function runStep(step: Step, connection: Connection, symbols: Symbols, target: Target): Promise<Json> {
  const api = apis.get(step.api)!;
  const request = requestOf(step, symbols, target);
  if (step.api === 'Produce' && step.request['acks'] === 0) {
    connection.send(api, step.version, request);
    // A broker that rejects the request closes the connection, possibly after it has responded to the next
    // one.
    await connection.call(messages.apiVersions, 0, {});
    return (await connection.call(messages.apiVersions, 0, {})) === undefined ? CLOSED : 'no response';
  }
  const received = await connection.call(api, step.version, request as never);
  return received === undefined ? CLOSED : normalized(step, received, symbols, target);
}

/**
 * A step that cannot be completed ends the sequence, with the reason as its response. `connections` stay open
 * for the next sequence.
 */
async function runSequence(
  sequence: Sequence,
  symbols: Symbols,
  target: Target,
  connections: Map<Sender, Connection>,
): Promise<Exchange> {
  const connectionOf = async (sender: Sender): Promise<Connection> => {
    if (connections.get(sender)?.isClosed !== false) connections.set(sender, await connectAs(sender, target));
    return connections.get(sender)!;
  };
  const responses: Json[] = [];
  try {
    for (const step of sequence.steps) {
      const deadlineMs = performance.now() + STEP_TIMEOUT_MS;
      for (let pauseMs = 5; ; pauseMs = Math.min(200, pauseMs * 2)) {
        const response = await runStep(step, await connectionOf(step.sender ?? 'admin'), symbols, target);
        if (step.repeatWhile === undefined || !new RegExp(step.repeatWhile).test(JSON.stringify(response))) {
          await target.settle?.(step.api, await connectionOf('admin'));
          responses.push(response);
          break;
        }
        if (performance.now() > deadlineMs) throw new Error(`still ${JSON.stringify(response)}`);
        await pause(pauseMs);
      }
    }
  } catch (thrown) {
    responses.push(`${FAILED}${(thrown as Error).message}`);
  } finally {
    connections.get('newcomer')?.close();
  }
  return { ...sequence, responses };
}

export const FAILED = 'failed: ';

/** Takes producer ID 0, which is also the default of many fields. */
async function skipFirstProducerId(target: Target): Promise<void> {
  const connection = await connectAs('admin', target);
  const request = { transactionalId: null };
  while ((await connection.call(messages.initProducerId, 0, request))!.errorCode !== 0) await pause(50);
  connection.close();
}

/** Runs the sequences on a broker that has no topics yet. Returns the results in the same order. */
export async function runSequences(sequences: readonly Sequence[], target: Target): Promise<Exchange[]> {
  await skipFirstProducerId(target);
  const world = new Symbols('world-');
  const results: Exchange[] = [];
  for (const phase of phases) {
    const waiting = [...sequences.entries()].filter(([, each]) => each.phase === phase).values();
    const work = async (): Promise<void> => {
      const connections = new Map<Sender, Connection>();
      for (const [at, sequence] of waiting) {
        const symbols = phase === 'world' ? world : new Symbols(`s${String(at).padStart(5, '0')}-`, world);
        results[at] = await runSequence(sequence, symbols, target, connections);
      }
      for (const connection of connections.values()) connection.close();
    };
    const workers = phase === 'world' || phase === 'serial' ? 1 : CONCURRENCY;
    await Promise.all(Array.from({ length: workers }, work));
  }
  return results;
}
