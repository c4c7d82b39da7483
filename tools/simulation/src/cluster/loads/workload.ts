// The metadata clients of a simulated cluster. Each one sends one request at a time to a random node and waits for the answer or its own
// timeout. All requests and answers are recorded in the history. Answers of nodes that have ended are lost.

import { type Failure } from '@tidemark/core';
import { type SimPrng } from '../../ports/sim-prng.ts';
import { type ClientHistory, type Outcome } from '../checkers/client-history.ts';
import { type SimHost } from '../nodes/sim-host.ts';
import { type SimulatedNode } from '../nodes/simulated-node.ts';
import { type SimWorld } from '../nodes/sim-world.ts';

export interface WorkloadOptions {
  readonly clients: number;
  /** Average time between an answer and the next request in milliseconds. */
  readonly pauseMs: number;
  /** Timeout for an answer in milliseconds. */
  readonly timeoutMs: number;
  /** Replicas of each topic that clients create. 0 uses the default. */
  readonly topicReplicas: number;
}

export class Workload {
  readonly #world: SimWorld;
  readonly #history: ClientHistory;
  readonly #options: WorkloadOptions;
  /** Topics whose value is being changed. With concurrent changes, the final value would be ambiguous. */
  readonly #busy = new Set<string>();
  #isStopped = false;
  #names = 0;

  constructor(world: SimWorld, history: ClientHistory, options: WorkloadOptions) {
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
      this.#ask(prng, () => this.#loop(prng));
    });
  }

  /** Calls `next` once, after an answer or a timeout. */
  #ask(prng: SimPrng, next: () => void): void {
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
      giveUp.cancel();
      next();
    };
    const giveUp = this.#world.clock.after(timeoutMs * 1.5, done);
    // Answers of a node that has ended are lost.
    const { node } = host;
    const isThere = (): boolean => host.node === node;
    const settle = (outcome: Promise<void>): void => {
      outcome.then(done, (cause: unknown) => {
        if (isThere()) {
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
    if (draw < 25 || name === undefined) settle(this.#create(node, isThere));
    else if (draw < 55 && !this.#busy.has(name)) settle(this.#set(node, name, prng, isThere));
    else if (draw < 70) settle(this.#delete(node, name, isThere));
    else settle(this.#read(host, node, isThere));
  }

  async #create(node: SimulatedNode, isThere: () => boolean): Promise<void> {
    const name = `topic-${++this.#names}`;
    this.#history.creating(name);
    const answer = await node.createTopic(name, 1, this.#options.topicReplicas, this.#options.timeoutMs);
    if (!isThere()) return;
    this.#history.created(name, outcomeOf(answer), answer.ok ? answer.id : undefined);
  }

  async #set(node: SimulatedNode, name: string, prng: SimPrng, isThere: () => boolean): Promise<void> {
    const value = `${prng.uint32()}`;
    const attempt = this.#history.setting(name, value);
    this.#busy.add(name);
    const answer = await node.setValue(name, value, this.#options.timeoutMs);
    this.#busy.delete(name);
    if (!isThere()) return;
    this.#history.set(attempt, outcomeOf(answer));
  }

  async #delete(node: SimulatedNode, name: string, isThere: () => boolean): Promise<void> {
    this.#history.deleting(name);
    const answer = await node.deleteTopic(name, this.#options.timeoutMs);
    if (!isThere()) return;
    this.#history.deleted(name, outcomeOf(answer));
  }

  async #read(host: SimHost, node: SimulatedNode, isThere: () => boolean): Promise<void> {
    const { checks } = this.#world;
    const askedAt = checks.committedOffset;
    const askedWith = this.#history.newestAcknowledged;
    const answer = await node.readBarrier(this.#options.timeoutMs);
    if (!isThere() || !answer.ok) return;
    const { image } = node;
    checks.readAnswered(`node ${host.id}`, askedAt, answer.offset, image.offset);
    this.#history.read(`node ${host.id}`, image, askedWith);
  }
}

/** Only these errors guarantee that the command was not applied. */
const DEFINITE: ReadonlySet<string> = new Set([
  'NOT_CONTROLLER',
  'NETWORK_EXCEPTION',
  'THROTTLING_QUOTA_EXCEEDED',
]);

function outcomeOf(answer: { readonly ok: true } | Failure): Outcome {
  if (answer.ok) return { known: 'acknowledged', why: '' };
  const known = DEFINITE.has(answer.error) ? 'refused' : 'unknown';
  return { known, why: `${answer.error}: ${answer.message}` };
}
