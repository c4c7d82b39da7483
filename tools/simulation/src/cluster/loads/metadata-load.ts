// The metadata clients of a simulated cluster. Each one sends one request at a time to a random node and
// waits for the response or its own timeout. All requests and responses are recorded in the history.
// Responses from nodes that have ended are lost.

import { type Failure } from '@tidemark/core';
import { type SimPrng } from '../../ports/sim-prng.ts';
import { type ClientHistory, type CommandOutcome } from '../checkers/client-history.ts';
import { type SimHost } from '../nodes/sim-host.ts';
import { type SimulatedNode } from '../nodes/simulated-node.ts';
import { type SimWorld } from '../nodes/sim-world.ts';

export interface MetadataLoadOptions {
  readonly clients: number;
  /** Average time between a response and the next request in milliseconds. */
  readonly pauseMs: number;
  /** Timeout for a response in milliseconds. */
  readonly timeoutMs: number;
  /** Replicas of each topic that clients create. 0 uses the default. */
  readonly topicReplicas: number;
}

export class MetadataLoad {
  readonly #world: SimWorld;
  readonly #history: ClientHistory;
  readonly #options: MetadataLoadOptions;
  /** Topics whose value is being changed. With concurrent changes, the final value would be ambiguous. */
  readonly #busy = new Set<string>();
  #isStopped = false;
  #names = 0;

  constructor(world: SimWorld, history: ClientHistory, options: MetadataLoadOptions) {
    this.#world = world;
    this.#history = history;
    this.#options = options;
  }

  start(prng: SimPrng): void {
    for (let client = 0; client < this.#options.clients; client++) this.#loop(prng.fork(`client ${client}`));
  }

  stop(): void {
    this.#isStopped = true;
  }

  #loop(prng: SimPrng): void {
    const { pauseMs } = this.#options;
    this.#world.clock.after(prng.below(2_000 * pauseMs) / 1_000, () => {
      if (this.#isStopped) return;
      this.#send(prng, () => this.#loop(prng));
    });
  }

  /** Calls `next` once, after a response or a timeout. */
  #send(prng: SimPrng, next: () => void): void {
    const up = this.#world.hosts.filter(({ node, isPaused }) => node !== undefined && !isPaused);
    const host = up[prng.below(Math.max(1, up.length))];
    if (host?.node === undefined) {
      next();
      return;
    }
    const { timeoutMs } = this.#options;
    let isDone = false;
    const done = (): void => {
      if (isDone) return;
      isDone = true;
      deadlineTimer.cancel();
      next();
    };
    const deadlineTimer = this.#world.clock.after(timeoutMs * 1.5, done);
    // Responses from a node that has ended are lost.
    const { node } = host;
    const isPresent = (): boolean => host.node === node;
    const settle = (outcome: Promise<void>): void => {
      outcome.then(done, (cause: unknown) => {
        if (isPresent()) {
          this.#world.violations.report(
            'node-failed',
            `node ${host.id} rejected a request: ${String(cause)}`,
          );
        }
        done();
      });
    };
    const draw = prng.below(100);
    const living = this.#history.living;
    const name = living[prng.below(Math.max(1, living.length))];
    if (draw < 25 || name === undefined) settle(this.#create(node, isPresent));
    else if (draw < 55 && !this.#busy.has(name)) settle(this.#set(node, name, prng, isPresent));
    else if (draw < 70) settle(this.#delete(node, name, isPresent));
    else settle(this.#read(host, node, isPresent));
  }

  async #create(node: SimulatedNode, isPresent: () => boolean): Promise<void> {
    const name = `topic-${++this.#names}`;
    this.#history.creating(name);
    const response = await node.createTopic(name, 1, this.#options.topicReplicas, this.#options.timeoutMs);
    if (!isPresent()) return;
    this.#history.created(name, outcomeOf(response), response.ok ? response.id : undefined);
  }

  async #set(node: SimulatedNode, name: string, prng: SimPrng, isPresent: () => boolean): Promise<void> {
    const value = `${prng.uint32()}`;
    const attempt = this.#history.setting(name, value);
    this.#busy.add(name);
    const response = await node.setValue(name, value, this.#options.timeoutMs);
    this.#busy.delete(name);
    if (!isPresent()) return;
    this.#history.set(attempt, outcomeOf(response));
  }

  async #delete(node: SimulatedNode, name: string, isPresent: () => boolean): Promise<void> {
    this.#history.deleting(name);
    const response = await node.deleteTopic(name, this.#options.timeoutMs);
    if (!isPresent()) return;
    this.#history.deleted(name, outcomeOf(response));
  }

  async #read(host: SimHost, node: SimulatedNode, isPresent: () => boolean): Promise<void> {
    const { checks } = this.#world;
    const requestedAt = checks.committedOffset;
    const requestedWith = this.#history.newestAcknowledged;
    const response = await node.readBarrier(this.#options.timeoutMs);
    if (!isPresent() || !response.ok) return;
    const { image } = node;
    checks.readCompleted(`node ${host.id}`, requestedAt, response.offset, image.offset);
    this.#history.read(`node ${host.id}`, image, requestedWith);
  }
}

/** Only these errors guarantee that the command was not applied. */
const DEFINITE: ReadonlySet<string> = new Set([
  'NOT_CONTROLLER',
  'NETWORK_EXCEPTION',
  'THROTTLING_QUOTA_EXCEEDED',
]);

function outcomeOf(response: { readonly ok: true } | Failure): CommandOutcome {
  if (response.ok) return { known: 'acknowledged', why: '' };
  const known = DEFINITE.has(response.error) ? 'refused' : 'unknown';
  return { known, why: `${response.error}: ${response.message}` };
}
