// Workers with more capacity than the group's `share.max.active.records` run jobs from several partitions.
// Some of them crash, and a client cancels jobs, mostly running ones. After the faults, the limit must be
// reached again, so that no slot is lost.

import { Producer, ShareConsumer, stringDeserializer, type ShareRecord } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { JOB_ID_HEADER } from '@tidemark/record';
import { JOB_TOPIC_PREFIX } from '../cluster/checkers/client-history.ts';
import { type SimWorld } from '../cluster/nodes/sim-world.ts';
import { type SimPrng } from '../ports/sim-prng.ts';
import { type ClientNetwork } from './client-network.ts';
import { ClientProcess } from './client-process.ts';
import { wasLockedAfter } from './job-id-load.ts';
import { TopicChanges } from './topic-changes.ts';

interface Run {
  readonly id: string;
  readonly worker: ClientProcess;
  readonly signal: AbortSignal;
}

const QUEUE = `${JOB_TOPIC_PREFIX}limited`;
const PARTITIONS = 3;
const MAX_ACTIVE = 2;
const SETTINGS = {
  'share.auto.offset.reset': 'earliest',
  'share.record.lock.duration.ms': '1000',
  'share.delivery.count.limit': '100',
  'share.max.active.records': `${MAX_ACTIVE}`,
};
const TIMEOUTS = { 'request.timeout.ms': 1_000 };
const WORKERS = ['limit-worker-1', 'limit-worker-2'];
/** The producer waits at this backlog, so that the run ends soon after the faults. */
const MAX_UNFINISHED = 8;
/** Begins the IDs of the jobs that run until the limit is reached. */
const LAST = 'last';

export class JobLimitLoad {
  readonly clients = ['limit-producer', 'limit-canceller', ...WORKERS];
  readonly #world: SimWorld;
  readonly #network: ClientNetwork;
  readonly #prng: SimPrng;
  readonly #topics: TopicChanges;
  readonly #runs = new Set<Run>();
  /** Jobs that were added, and were neither run to their end nor chosen for a cancellation. */
  readonly #unfinished = new Set<string>();
  readonly #ended = new Set<string>();
  /** When each cancellation was confirmed, on the clock of the world. */
  readonly #cancelledAtMs = new Map<string, number>();
  #hasReachedLimit = false;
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
    for (const name of WORKERS) void this.#keepWorking(name);
    void this.#cancel(this.#process('limit-canceller'));
    await this.#add(this.#process('limit-producer'));
  }

  stopFaults(): void {
    this.#faultsStopped = true;
  }

  get missing(): string | undefined {
    const [id] = this.#unfinished;
    if (id !== undefined) return `the end of job ${id} of ${QUEUE}`;
    return this.#hasReachedLimit ? undefined : `${MAX_ACTIVE} jobs of ${QUEUE} that run at the same time`;
  }

  #process(name: string): ClientProcess {
    return new ClientProcess(this.#world, this.#network, name, this.#prng.fork(name));
  }

  async #add(process: ClientProcess): Promise<void> {
    const producer = new Producer({ ...process.options, config: TIMEOUTS });
    const add = async (id: string): Promise<boolean> => {
      const partition = this.#prng.below(PARTITIONS);
      await producer.send({ topic: QUEUE, partition, value: id, headers: { [JOB_ID_HEADER]: id } });
      if (!this.#ended.has(id)) this.#unfinished.add(id);
      return true;
    };
    for (let number = 0; !this.#faultsStopped; number++) {
      if (this.#unfinished.size < MAX_UNFINISHED) await add(`${number}`).catch(this.#note);
      await process.pause(this.#prng.below(100));
    }
    for (let number = 0; number < MAX_ACTIVE; number++)
      while ((await add(`${LAST}${number}`).catch(this.#note)) !== true) await process.pause(100);
  }

  async #cancel(process: ClientProcess): Promise<void> {
    const admin = new Admin({ ...process.options, config: { ...TIMEOUTS, 'default.api.timeout.ms': 3_000 } });
    while (!this.#faultsStopped) {
      const [id] = [...[...this.#runs].map((run) => run.id), ...this.#unfinished];
      if (id !== undefined) {
        this.#end(id);
        if ((await admin.queues.cancelJob(QUEUE, id).catch(this.#note)) === 'cancelled')
          this.#cancelledAtMs.set(id, this.#world.clock.monotonicMs());
      }
      await process.pause(this.#prng.below(800));
    }
  }

  async #keepWorking(name: string): Promise<void> {
    const supervisor = this.#process(`${name}-supervisor`);
    for (;;) {
      const worker = this.#process(name);
      void this.#work(worker);
      await supervisor.pause(2_000 + this.#prng.below(10_000));
      if (this.#faultsStopped) return;
      worker.kill();
      for (const run of this.#runs) if (run.worker === worker) this.#runs.delete(run);
    }
  }

  async #work(worker: ClientProcess): Promise<void> {
    const consumer = new ShareConsumer({
      ...worker.options,
      groupId: QUEUE,
      topics: [QUEUE],
      config: {
        ...TIMEOUTS,
        'fetch.max.wait.ms': 300,
        'max.poll.records': 3,
        'share.acquire.mode': 'record_limit',
      },
      valueDeserializer: stringDeserializer,
      onLate: (_job, error) => this.#note(error),
      onError: this.#note,
    });
    for (;;) {
      await consumer.run((job) => this.#run(worker, job), { concurrency: 3 }).catch(this.#note);
      await worker.pause(200);
    }
  }

  async #run(worker: ClientProcess, job: ShareRecord<unknown, string>): Promise<void> {
    const { violations, clock } = this.#world;
    const { signal } = job;
    const id = job.record.value!;
    if (wasLockedAfter(job, worker, clock.monotonicMs() - (this.#cancelledAtMs.get(id) ?? Infinity)))
      violations.report('cancelled-job-started', `job ${id} of ${QUEUE} was delivered`);
    const run = { id, worker, signal };
    this.#runs.add(run);
    // A cancelled job keeps its slot, but a worker cannot tell whether it has also lost the lock.
    const active = [...this.#runs].filter((each) => !each.signal.aborted).map((each) => each.id);
    if (active.length > MAX_ACTIVE)
      violations.report(
        'too-many-active-jobs',
        `the jobs ${active.join(', ')} of ${QUEUE} run at the same time`,
      );
    if (id.startsWith(LAST)) {
      this.#hasReachedLimit ||= active.filter((each) => each.startsWith(LAST)).length === MAX_ACTIVE;
      while (!this.#hasReachedLimit && !signal.aborted) await worker.pause(50);
    } else if (!this.#faultsStopped) await worker.pause(this.#prng.below(this.#prng.chance(5) ? 2_500 : 150));
    this.#runs.delete(run);
    signal.throwIfAborted();
    this.#end(id);
  }

  #end(id: string): void {
    this.#ended.add(id);
    this.#unfinished.delete(id);
  }

  readonly #note = (error: unknown): void => {
    this.#world.clock.trace.note('job limit error', String(error));
  };
}
