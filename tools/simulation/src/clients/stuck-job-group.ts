// A second share group for the jobs, with tiny limits. Its first job fails until all others are processed,
// and an operator resends finished jobs, which fail until the faults end. Checks that finished jobs use up no
// limit, that resends respect the limit, and that they are delivered.

import { type ShareRecord, ShareConsumer } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import type { ClientProcess } from './client-process.ts';

export interface StuckJobGroupOptions {
  readonly process: ClientProcess;
  readonly admin: Admin;
  readonly topic: string;
  /** The jobs that the producer has stored, as `partition:offset`. */
  readonly jobs: ReadonlySet<string>;
  readonly faultsStopped: () => boolean;
  /** No more jobs are added. */
  readonly isComplete: () => boolean;
}

export const STUCK_JOB_SETTINGS = {
  'share.auto.offset.reset': 'earliest',
  'share.record.lock.duration.ms': '1000',
  'share.delivery.count.limit': '100',
  // No job expires, but each is in the index of expirations.
  'share.record.ttl.ms': '31536000000000',
};

const RETRY_MS = 2_000;
const RESEND_PAUSE_MS = 200;

export class StuckJobGroup {
  readonly #world: SimWorld;
  readonly #options: StuckJobGroupOptions;
  readonly #seen = new Set<string>();
  /** Even offsets of partition 0 that are certainly accepted, and were not resent yet. */
  readonly #accepted: number[] = [];
  /** Offsets for which a resend was requested, and whether they were delivered since. */
  readonly #resent = new Map<number, boolean>();
  readonly #confirmed: number[] = [];

  constructor(world: SimWorld, options: StuckJobGroupOptions) {
    this.#world = world;
    this.#options = options;
    void this.#work();
    void this.#resend();
  }

  get missing(): string | undefined {
    const job = [...this.#options.jobs].find((each) => !this.#seen.has(each));
    if (job !== undefined) return `job ${job} for ${STUCK_JOB_GROUP}, behind an unfinished one`;
    const offset = this.#confirmed.find((each) => this.#resent.get(each) === false);
    return offset === undefined ? undefined : `job 0:${offset} for ${STUCK_JOB_GROUP}, which was resent`;
  }

  async #work(): Promise<void> {
    const { process, topic } = this.#options;
    const note = (error: unknown): void => this.#world.clock.trace.note('stuck job error', String(error));
    const consumer = new ShareConsumer({
      ...process.options,
      groupId: STUCK_JOB_GROUP,
      topics: [topic],
      config: { 'fetch.max.wait.ms': 300, 'request.timeout.ms': 1_000 },
      onLate: (_job, error) => note(error),
      onError: note,
    });
    for (;;) {
      await consumer.run((job) => void this.#handle(job)).catch(note);
      await process.pause(RESEND_PAUSE_MS);
    }
  }

  async #handle(job: ShareRecord<Uint8Array, Uint8Array>): Promise<void> {
    const { faultsStopped, isComplete } = this.#options;
    const { partition, offset } = job.record;
    const isResent = partition === 0 && this.#resent.has(offset);
    const isStuck = partition === 0 && offset === 0;
    this.#seen.add(`${partition}:${offset}`);
    if (isResent) this.#resent.set(offset, true);
    if ((isResent && !faultsStopped()) || (isStuck && !(isComplete() && this.missing === undefined))) {
      await job.fail({ delayMs: RETRY_MS });
    } else if ((await job.accept()) && partition === 0 && offset % 2 === 0) this.#accepted.push(offset);
  }

  async #resend(): Promise<void> {
    const { process, admin, topic, faultsStopped } = this.#options;
    while (!faultsStopped()) {
      const offset = this.#accepted.shift();
      if (offset !== undefined) {
        this.#resent.set(offset, false);
        await admin.groups
          .redeliverRecords(STUCK_JOB_GROUP, [{ topic, partition: 0, offsets: [offset] }])
          .then(
            () => this.#confirm(offset),
            (error: unknown) => this.#world.clock.trace.note('resend error', String(error)),
          );
      }
      await process.pause(RESEND_PAUSE_MS);
    }
  }

  #confirm(offset: number): void {
    const count = this.#confirmed.push(offset);
    const { maxStoredBatches } = STUCK_JOB_LIMITS;
    if (this.#options.faultsStopped() || 2 * count <= maxStoredBatches) return;
    const text = `${count} separate jobs were resent and are unfinished, but the state may have ${maxStoredBatches} batches`;
    this.#world.violations.report('share-state-too-large', text);
  }
}

export const STUCK_JOB_GROUP = 'stuck-job';

/** Small enough for the few jobs of a run. */
export const STUCK_JOB_LIMITS = { maxStoredBatches: 12, maxIndexBytes: 700 } as const;
