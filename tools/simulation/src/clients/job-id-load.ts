// Producers add jobs with the same IDs to different partitions, some of them delayed or in transactions that
// may abort. One client cancels IDs, each once. No run is longer than the window, so only a cancellation
// frees an ID.

import {
  Producer,
  ShareConsumer,
  stringDeserializer,
  type Receipt,
  type ShareRecord,
} from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { JOB_ID_HEADER } from '@tidemark/record';
import { JOB_TOPIC_PREFIX } from '../cluster/checkers/client-history.ts';
import { type SimWorld } from '../cluster/nodes/sim-world.ts';
import { type SimPrng } from '../ports/sim-prng.ts';
import { type ClientNetwork } from './client-network.ts';
import { ClientProcess } from './client-process.ts';
import { isNotDue } from './schedule-history.ts';
import { TopicChanges } from './topic-changes.ts';

interface IdHistory {
  /** The jobs that were stored according to their producer, or were started. */
  readonly stored: Set<string>;
  readonly started: Set<string>;
  readonly receipts: Receipt[];
  /** Whether an add was confirmed, also as a duplicate. */
  isAdded: boolean;
  /** Whether a cancellation may have freed the ID. */
  mayBeCancelled: boolean;
  /** The job whose cancellation was confirmed. */
  cancelled: { readonly value: string | undefined; readonly atMs: number } | undefined;
}

const QUEUE = `${JOB_TOPIC_PREFIX}ids`;
const PARTITIONS = 2;
/** For this time, the producers choose among the same few IDs. */
const ROUND_MS = 150;
const SETTINGS = {
  'share.auto.offset.reset': 'earliest',
  'share.isolation.level': 'read_committed',
  'share.record.lock.duration.ms': '1000',
  'share.delivery.count.limit': '100',
  // The window is measured with wall clocks, which faults set forward by hours.
  'share.deduplication.window.ms': `${10 * 365 * 86_400_000}`,
};
const TIMEOUTS = { 'request.timeout.ms': 1_000 };

/**
 * Whether a broker has locked the job less than `agoMs` ago. A job that was locked before its cancellation
 * can still start.
 */
export function wasLockedAfter(job: object, { clock }: ClientProcess, agoMs: number): boolean {
  // The property is internal.
  const { locked } = job as { readonly locked: { readonly lockedUntilMs: number; readonly lockMs: number } };
  return clock.monotonicMs() - (locked.lockedUntilMs - locked.lockMs) < agoMs;
}

export class JobIdLoad {
  readonly clients = ['id-producer-1', 'id-producer-2', 'id-transactor', 'id-canceller', 'id-worker'];
  readonly #world: SimWorld;
  readonly #network: ClientNetwork;
  readonly #prng: SimPrng;
  readonly #topics: TopicChanges;
  readonly #ids = new Map<string, IdHistory>();
  #jobs = 0;
  #isDone = false;
  #faultsStopped = false;

  constructor(world: SimWorld, network: ClientNetwork, prng: SimPrng) {
    this.#world = world;
    this.#network = network;
    this.#prng = prng;
    this.#topics = new TopicChanges(world, network, [QUEUE], PARTITIONS, prng.fork('topics'));
  }

  async start(configure: (group: string, settings: typeof SETTINGS) => Promise<void>): Promise<void> {
    await this.#topics.createAll();
    await configure(QUEUE, SETTINGS);
    const [first, second, transactor, canceller, worker] = this.clients.map(
      (name) => new ClientProcess(this.#world, this.#network, name, this.#prng.fork(name)),
    );
    void this.#work(worker!);
    await Promise.all([
      this.#add(first!),
      this.#add(second!),
      this.#transact(transactor!),
      this.#cancel(canceller!),
    ]);
    this.#isDone = true;
  }

  stopFaults(): void {
    this.#faultsStopped = true;
  }

  get missing(): string | undefined {
    if (!this.#isDone) return 'a response to an add or a cancellation of a job with an ID';
    for (const [id, { stored, started, receipts, isAdded, mayBeCancelled }] of this.#ids) {
      const expected = Math.max(stored.size, isAdded ? 1 : 0) - (mayBeCancelled ? 1 : 0);
      const notDue = receipts.filter((receipt) => isNotDue(this.#world, receipt));
      if (started.size + notDue.length < expected) return `the start of the job with the ID ${id}`;
    }
    return undefined;
  }

  async #add(process: ClientProcess): Promise<void> {
    const producer = new Producer({ ...process.options, config: { ...TIMEOUTS, 'linger.ms': 20 } });
    await this.#repeat(process, 60, async () => {
      const jobs = [this.#newJob(), this.#newJob()];
      const sent = jobs.map(async (job) => this.#added(job, await producer.send(job)));
      await Promise.all(sent.map((each) => each.catch((error: unknown) => this.#note(error))));
    });
  }

  async #transact(process: ClientProcess): Promise<void> {
    const config = { ...TIMEOUTS, 'transactional.id': process.name, 'transaction.timeout.ms': 2_000 };
    const producer = new Producer({ ...process.options, config });
    await this.#repeat(process, 300, async () => {
      const job = this.#newJob();
      const receipt = await producer.transaction(async (transaction) => {
        const sent = await transaction.send(job);
        if (this.#prng.chance(2)) throw new Error('the application aborts');
        return sent;
      });
      this.#added(job, receipt);
    });
  }

  async #cancel(process: ClientProcess): Promise<void> {
    const admin = new Admin({ ...process.options, config: { ...TIMEOUTS, 'default.api.timeout.ms': 3_000 } });
    await this.#repeat(process, 200, async () => {
      const id = this.#anyId();
      const history = this.#historyOf(id);
      if (history.mayBeCancelled) return;
      const [holder] = history.stored;
      history.mayBeCancelled = true;
      if ((await admin.queues.cancelJob(QUEUE, id)) === 'cancelled')
        history.cancelled = { value: holder, atMs: this.#world.clock.monotonicMs() };
      if (this.#prng.chance(20)) await this.#topics.extend(() => Promise.resolve());
    });
  }

  async #work(process: ClientProcess): Promise<void> {
    // Some jobs are cancelled before the group exists.
    await process.pause(this.#prng.below(3_000));
    const consumer = new ShareConsumer({
      ...process.options,
      groupId: QUEUE,
      topics: [QUEUE],
      config: {
        ...TIMEOUTS,
        'fetch.max.wait.ms': 300,
        'max.poll.records': 2,
        'share.acquire.mode': 'record_limit',
      },
      valueDeserializer: stringDeserializer,
      onLate: (_job, error) => this.#note(error),
      onError: (error) => this.#note(error),
    });
    const run = async (job: ShareRecord<unknown, string>): Promise<void> => {
      const value = job.record.value!;
      const id = value.split('/')[0]!;
      const { started, cancelled } = this.#historyOf(id);
      if (
        cancelled?.value === value &&
        wasLockedAfter(job, process, this.#world.clock.monotonicMs() - cancelled.atMs)
      )
        this.#world.violations.report('cancelled-job-started', `job ${value} was started`);
      started.add(value);
      this.#stored(id, value);
      if (!this.#faultsStopped) await process.pause(this.#prng.below(120));
    };
    for (;;) {
      await consumer.run(run).catch((error: unknown) => this.#note(error));
      await process.pause(200);
    }
  }

  async #repeat(process: ClientProcess, pauseMs: number, step: () => Promise<void>): Promise<void> {
    while (!this.#faultsStopped) {
      await step().catch((error: unknown) => this.#note(error));
      await process.pause(this.#prng.below(2 * pauseMs));
    }
  }

  #newJob() {
    const prng = this.#prng;
    const id = this.#anyId();
    return {
      topic: QUEUE,
      partition: prng.below(PARTITIONS),
      value: `${id}/${++this.#jobs}`,
      headers: { [JOB_ID_HEADER]: id },
      delayMs: prng.chance(3) ? 1 + prng.below(800) : undefined,
    };
  }

  /** Mostly a new one, sometimes one from before the latest fault. */
  #anyId(): string {
    const round = Math.floor(this.#world.clock.monotonicMs() / ROUND_MS);
    return `${round - this.#prng.below(this.#prng.chance(3) ? 20 : 2)}`;
  }

  #added({ value }: { readonly value: string }, receipt: Receipt): void {
    const id = value.split('/')[0]!;
    this.#historyOf(id).isAdded = true;
    if (receipt.isDuplicateJob === true) return;
    this.#historyOf(id).receipts.push(receipt);
    this.#stored(id, value);
  }

  #stored(id: string, value: string): void {
    const { stored, mayBeCancelled } = this.#historyOf(id);
    if (stored.add(value).size <= (mayBeCancelled ? 2 : 1)) return;
    this.#world.violations.report('job-id-taken-twice', `the jobs ${[...stored].join(', ')} were all stored`);
  }

  #historyOf(id: string): IdHistory {
    const known = this.#ids.get(id);
    if (known !== undefined) return known;
    const history = {
      stored: new Set<string>(),
      started: new Set<string>(),
      receipts: [],
      isAdded: false,
      mayBeCancelled: false,
      cancelled: undefined,
    };
    this.#ids.set(id, history);
    return history;
  }

  #note(error: unknown): void {
    this.#world.clock.trace.note('job ID error', String(error));
  }
}
