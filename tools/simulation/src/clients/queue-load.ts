// A share group: a producer writes jobs, and workers that are killed, closed and replaced process them. An
// auditor reads the dead letters.

import { Consumer, stringDeserializer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import {
  JOB_GROUP as GROUP,
  JOB_TOPIC as JOBS,
  JOB_TOPIC_PREFIX,
} from '../cluster/checkers/client-history.ts';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import type { SimPrng } from '../ports/sim-prng.ts';
import type { ClientNetwork } from './client-network.ts';
import { ClientProcess } from './client-process.ts';
import { JobIdLoad } from './job-id-load.ts';
import { JobLimitLoad } from './job-limit-load.ts';
import { JobRetentionChecks } from './job-retention-checks.ts';
import { QueueHistory } from './queue-history.ts';
import { QueueWorker } from './queue-worker.ts';
import { STUCK_JOB_GROUP, STUCK_JOB_SETTINGS, StuckJobGroup } from './stuck-job-group.ts';
import { TopicChanges } from './topic-changes.ts';
import { TopicWriter } from './topic-writer.ts';

export interface QueueLoadOptions {
  readonly workers: number;
  readonly partitions: number;
  /** Average time between two jobs in milliseconds. */
  readonly pauseMs: number;
  /** Time between two changes of workers or partitions in milliseconds. */
  readonly changePauseMs: number;
  /** `share.delivery.count.limit` */
  readonly deliveryLimit: number;
  /** `share.retry.backoff.ms` */
  readonly retryMs: number;
  /** Number of keys, whose jobs are processed in order. 0: no order. */
  readonly keys: number;
  /**
   * One in so many jobs is too large for the dead-letter topic. Its limit is raised only when all other jobs
   * are finished, so their dead letters must not wait. Undefined, also in older saved runs: none.
   */
  readonly largeOneIn?: number | undefined;
  /** See `StuckJobGroup`. */
  readonly hasStuckJob?: boolean;
  /** Most jobs take less than 3 ms, and workers prefetch them like those of a `Queue`. */
  readonly hasShortJobs?: boolean;
  /** Whether retention removes jobs as soon as the group has finished them. Default: false. */
  readonly hasRetention?: boolean;
  /** See `JobIdLoad`. */
  readonly hasJobIds?: boolean;
  /** See `JobLimitLoad`. */
  readonly hasJobLimits?: boolean;
}

type ConfigChange = Parameters<Admin['configs']['alter']>[0];
/** Retries until the settings are changed. */
type Alter = (resource: ConfigChange['resource'], changes: ConfigChange['changes']) => Promise<void>;

const DEAD = `${JOB_TOPIC_PREFIX}dead`;
const AUDITOR = 'queue-auditor';
const AFTER_ERROR_MS = 50;
const LOCK_MS = 1_000;
const MAX_DEAD_BYTES = 600;
const PADDING = `/${'x'.repeat(MAX_DEAD_BYTES)}`;
const ORIGIN = '__dlq.errors.';

export class QueueLoad {
  readonly #world: SimWorld;
  readonly #network: ClientNetwork;
  readonly #options: QueueLoadOptions;
  readonly #prng: SimPrng;
  readonly #history: QueueHistory;
  readonly #topics: TopicChanges;
  readonly #writer: TopicWriter;
  readonly #workers: QueueWorker[] = [];
  readonly #starters = new Map<string, string>();
  readonly #jobIds: JobIdLoad | undefined;
  readonly #jobLimits: JobLimitLoad | undefined;
  #stuckJob: StuckJobGroup | undefined;
  #starts = 0;
  #faultsStopped = false;
  #isLimited = false;

  constructor(world: SimWorld, network: ClientNetwork, options: QueueLoadOptions, prng: SimPrng) {
    const { keys, partitions, deliveryLimit } = options;
    this.#world = world;
    this.#network = network;
    this.#options = options;
    this.#prng = prng;
    const recordKey = (value: string): string => `${Number(value.split('/')[1]) % Math.max(1, keys)}`;
    this.#history = new QueueHistory({
      topic: JOBS,
      groupId: GROUP,
      deliveryLimit,
      recordKey,
      isOrdered: keys > 0,
      report: world.violations.report,
      nowMs: () => world.clock.monotonicMs(),
    });
    network.observers.push(this.#history);
    this.#topics = new TopicChanges(world, network, [JOBS, DEAD], partitions, prng.fork('topics'));
    const writer = prng.fork('writer');
    this.#writer = new TopicWriter(
      world,
      network,
      this.#history,
      JOBS,
      writer,
      keys > 0 ? recordKey : undefined,
    );
    if (options.hasJobIds === true) this.#jobIds = new JobIdLoad(world, network, prng.fork('job IDs'));
    if (options.hasJobLimits === true)
      this.#jobLimits = new JobLimitLoad(world, network, prng.fork('job limits'));
    const { largeOneIn } = options;
    if (largeOneIn !== undefined)
      this.#writer.padding = (number) => (number % largeOneIn === 0 ? PADDING : '');
  }

  /** The names of the client processes. */
  get clients(): readonly string[] {
    return [
      ...this.#workers.map(({ name }) => name),
      this.#writer.name,
      AUDITOR,
      ...(this.#jobIds?.clients ?? []),
      ...(this.#jobLimits?.clients ?? []),
    ];
  }

  get deliveries(): number {
    return this.#history.deliveries;
  }

  start(): void {
    void this.#begin();
    if (this.#options.hasRetention === true) new JobRetentionChecks(this.#world, this.#history).run();
  }

  stopFaults(): void {
    this.#faultsStopped = true;
    this.#jobIds?.stopFaults();
    this.#jobLimits?.stopFaults();
    void this.#topics.settle(false);
    this.#writer.finish(Array.from({ length: this.#options.partitions }, (_, partition) => partition));
  }

  get missing(): string | undefined {
    if (!this.#topics.isSettled) return `the topics of the share group (${this.#topics.underWay})`;
    if (!this.#writer.isDone) return `an acknowledgement for ${JOBS} (${this.#writer.lastFailure})`;
    const blocked = this.#isLimited ? this.#missingSmall() : undefined;
    if (blocked !== undefined) return `${blocked}, while the dead-letter topic rejects larger jobs`;
    return (
      this.#history.missing ??
      this.#stuckJob?.missing ??
      this.#jobIds?.missing ??
      this.#jobLimits?.missing ??
      this.#unfinished()
    );
  }

  check(): void {
    const { acknowledged, deliveries, deadLetters } = this.#history;
    this.#world.clock.trace.note('jobs', acknowledged, deliveries, deadLetters);
  }

  async #begin(): Promise<void> {
    await this.#topics.createAll();
    const process = new ClientProcess(this.#world, this.#network, 'queue-admin', this.#prng.fork('admin'));
    const admin = new Admin({
      ...process.options,
      config: { 'request.timeout.ms': 1_000, 'default.api.timeout.ms': 2_000 },
    });
    const alter: Alter = (resource, changes) => this.#alter(process, admin, { resource, changes });
    await this.#configure(alter);
    void this.#jobIds?.start((name, changes) => alter({ type: 'group', name }, changes));
    void this.#jobLimits?.start((name, changes) => alter({ type: 'group', name }, changes));
    if (this.#options.hasStuckJob === true) {
      await alter({ type: 'group', name: STUCK_JOB_GROUP }, STUCK_JOB_SETTINGS);
      this.#stuckJob = new StuckJobGroup(this.#world, {
        process,
        admin,
        topic: JOBS,
        jobs: this.#history.positions,
        faultsStopped: () => this.#faultsStopped,
        isComplete: () => this.#faultsStopped && this.#writer.isDone,
      });
    }
    if (this.#options.largeOneIn !== undefined) void this.#limitDeadLetters(process, alter);
    void this.#audit();
    for (let at = 0; at < this.#options.workers; at++) this.#startWorker();
    if (!this.#faultsStopped) this.#writer.start(this.#options.pauseMs);
    this.#change();
  }

  /** Before the group exists, because its first subscription decides where it starts. */
  #configure(alter: Alter): Promise<void> {
    const { deliveryLimit, retryMs, keys } = this.#options;
    const changes = {
      'share.auto.offset.reset': 'earliest',
      'share.record.lock.duration.ms': `${LOCK_MS}`,
      'share.delivery.count.limit': `${deliveryLimit}`,
      'share.retry.backoff.ms': `${retryMs}`,
      'share.order': keys > 0 ? 'key' : 'none',
      'errors.deadletterqueue.topic.name': DEAD,
    };
    return alter({ type: 'group', name: GROUP }, changes);
  }

  async #limitDeadLetters(process: ClientProcess, alter: Alter): Promise<void> {
    const topic = { type: 'topic', name: DEAD } as const;
    this.#isLimited = true;
    await alter(topic, { 'max.message.bytes': `${MAX_DEAD_BYTES}` });
    while (!this.#writer.isDone || this.#missingSmall() !== undefined) await process.pause(200);
    await alter(topic, { 'max.message.bytes': '1000000' });
    this.#isLimited = false;
  }

  #missingSmall(): string | undefined {
    return this.#history.missingExcept((value) => value.endsWith(PADDING));
  }

  async #alter(process: ClientProcess, admin: Admin, change: ConfigChange): Promise<void> {
    for (;;) {
      try {
        const [altered] = await admin.configs.alterMany([change]);
        if (altered?.error === undefined) return;
        this.#world.clock.trace.note('queue settings', altered.error.message);
      } catch (error) {
        this.#world.clock.trace.note('queue settings', String(error));
      }
      await process.pause(AFTER_ERROR_MS);
    }
  }

  #startWorker(): void {
    const start = ++this.#starts;
    const { hasShortJobs = false } = this.#options;
    const options = {
      name: `worker-${start}`,
      groupId: GROUP,
      topic: JOBS,
      hasShortJobs,
      history: this.#history,
      starters: this.#starters,
      faultsStopped: () => this.#faultsStopped,
    };
    const worker = new QueueWorker(this.#world, this.#network, options, this.#prng.fork(`start ${start}`));
    this.#workers.push(worker);
    worker.start();
  }

  #change(): void {
    const prng = this.#prng;
    this.#world.clock.after((prng.below(2_000) * this.#options.changePauseMs) / 1_000, () => {
      if (this.#faultsStopped) return;
      if (prng.chance(5)) void this.#topics.extend(() => Promise.resolve());
      else {
        const [worker] = this.#workers.splice(prng.below(this.#workers.length), 1);
        void worker!.stop(prng.chance(2) ? 'kill' : 'close');
        this.#startWorker();
      }
      this.#change();
    });
  }

  /** Records that the group has not finished, according to the leaders of their partitions. */
  #unfinished(): string | undefined {
    for (const { id, node } of this.#world.hosts) {
      const status = node?.serving?.node.broker?.sharePartitions.status();
      if (status === undefined) continue;
      const { available, locked, waiting, blocked, dead } = status;
      const count = available + locked + waiting + blocked + dead;
      if (count > 0) return `${count} jobs that broker ${id} has not finished: ${JSON.stringify(status)}`;
    }
    return undefined;
  }

  async #audit(): Promise<void> {
    const process = new ClientProcess(this.#world, this.#network, AUDITOR, this.#prng.fork(AUDITOR));
    const consumer = new Consumer<Uint8Array, string>({
      ...process.options,
      valueDeserializer: stringDeserializer,
      config: { 'auto.offset.reset': 'earliest', 'request.timeout.ms': 1_000 },
    });
    let isReading = false;
    for (;;) {
      try {
        if (!isReading) await consumer.assignAll([DEAD]);
        isReading = true;
        for (const { headers, value } of await consumer.poll({ timeoutMs: 200 })) {
          const origin = (name: string): number =>
            Number(Buffer.from(headers.find(({ key }) => key === ORIGIN + name)?.value ?? []).toString());
          this.#history.died(origin('partition'), origin('offset'), value);
        }
      } catch (error) {
        this.#world.clock.trace.note('audit error', String(error));
        await process.pause(AFTER_ERROR_MS);
      }
    }
  }
}
