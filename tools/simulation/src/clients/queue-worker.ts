// One process that works for a share group: a production ShareConsumer whose jobs take some time. Some fail,
// are released or rejected.

import { type ShareRecord, ShareConsumer, stringDeserializer } from '@tidemark/client';
import { type SimWorld } from '../cluster/nodes/sim-world.ts';
import { type SimPrng } from '../ports/sim-prng.ts';
import { type ClientNetwork } from './client-network.ts';
import { ClientProcess } from './client-process.ts';
import type { QueueHistory } from './queue-history.ts';

export interface QueueWorkerOptions {
  readonly name: string;
  readonly groupId: string;
  readonly topic: string;
  readonly hasShortJobs: boolean;
  readonly history: Pick<QueueHistory, 'running'>;
  /** By the position of a record: the worker that has last started it. All workers of the group share it. */
  readonly starters: Map<string, string>;
  /** All further jobs succeed. */
  readonly faultsStopped: () => boolean;
}

const AFTER_ERROR_MS = 50;
const CLOSE_MS = 1_000;
/** Longer than a lock. */
const LONG_JOB_MS = 2_000;

class PlannedFailure extends Error {}

export class QueueWorker {
  readonly name: string;
  readonly #world: SimWorld;
  readonly #options: QueueWorkerOptions;
  readonly #prng: SimPrng;
  readonly #process: ClientProcess;
  readonly #consumer: ShareConsumer<Uint8Array, string>;
  #hasStopped = false;

  constructor(world: SimWorld, network: ClientNetwork, options: QueueWorkerOptions, prng: SimPrng) {
    this.name = options.name;
    this.#world = world;
    this.#options = options;
    this.#prng = prng;
    this.#process = new ClientProcess(world, network, options.name, prng.fork('process'));
    const note = (what: string, error: unknown): void => {
      if (!(error instanceof PlannedFailure)) world.clock.trace.note(what, this.name, String(error));
    };
    this.#consumer = new ShareConsumer<Uint8Array, string>({
      ...this.#process.options,
      groupId: options.groupId,
      topics: [options.topic],
      valueDeserializer: stringDeserializer,
      config: {
        'max.poll.records': 1 + prng.below(20),
        'fetch.max.wait.ms': 300,
        'request.timeout.ms': 1_000,
        'share.acquire.mode': prng.chance(2) || options.hasShortJobs ? 'record_limit' : 'batch_optimized',
      },
      // Such a worker does not renew its locks, so the results of its long jobs are late.
      ...(prng.chance(3) && { maxProcessingMs: 100 }),
      prefetchesShortJobs: options.hasShortJobs,
      onLate: (_job, error) => note('late acknowledgement', error),
      onError: (error) => note('queue error', error),
    });
  }

  start(): void {
    void this.#run(1 + this.#prng.below(3));
  }

  /** `kill` ends the process at once. Its records stay locked. */
  async stop(how: 'kill' | 'close'): Promise<void> {
    this.#hasStopped = true;
    this.#world.clock.trace.note('queue worker stops', this.name, how);
    if (how === 'close') await this.#consumer.close({ timeoutMs: CLOSE_MS });
    this.#process.kill();
  }

  async #run(concurrency: number): Promise<void> {
    while (!this.#hasStopped) {
      try {
        await this.#consumer.run((job) => this.#work(job), { concurrency });
      } catch (error) {
        this.#world.clock.trace.note('queue worker error', this.name, String(error));
      }
      await this.#process.pause(AFTER_ERROR_MS);
    }
  }

  async #work(job: ShareRecord<Uint8Array, string>): Promise<void> {
    const prng = this.#prng;
    const { history, starters } = this.#options;
    const position = `${job.record.partition} ${job.record.offset}`;
    // A job that another worker has had often takes long, so that a late result of that worker meets the new
    // lock.
    const isTakenOver = (starters.get(position) ?? this.name) !== this.name;
    starters.set(position, this.name);
    // Long jobs end with the other faults. Otherwise, a single worker might not finish its backlog within the
    // recovery time.
    const isLong = prng.chance(isTakenOver ? 2 : 20) && !this.#options.faultsStopped();
    const usualMs = this.#options.hasShortJobs ? 3 : 30;
    const ended = history.running(job.record.partition, job.record.offset);
    await this.#process.pause(prng.below(isLong ? LONG_JOB_MS : usualMs));
    ended();
    if (this.#options.faultsStopped()) return;
    switch (prng.below(16)) {
      case 0:
      case 1:
        throw new PlannedFailure();
      case 2:
        void job.release();
        return;
      case 3:
        void job.reject();
        return;
      case 4:
        void job.fail({ delayMs: prng.below(500) });
        return;
      default:
    }
  }
}
