// The applications and the operator of one cluster: orders that a group copies, jobs with delays, flows and dead letters, and transactions
// that add an order and a job. They start when the operator has set up or restored the cluster.

import { connect, Consumer, UnrecoverableError, type QueueJob, type Tidemark } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { decodeUtf8 } from '@tidemark/core';
import { ApplicationLoad, CLIENT_CONFIG, unless } from '../clients/application-load.ts';
import { ClientNetwork } from '../clients/client-network.ts';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import { EFFECTS, JOBS, MAX_DELAY_MS, ORDERS, TOPICS, type BackupScenario } from './backup-options.ts';
import type { WorkHistory, Write } from './work-history.ts';

const GROUP = 'copier';
/** So that nothing is dead because of faults. */
const RETRIES = { attempts: 100, backoff: [20] };

export class BackupLoad extends ApplicationLoad {
  readonly clients = ['application'];
  /** Why the last attempt to restore the cluster has failed. Undefined once the applications run. */
  restoreError: string | undefined = 'it has not ended';
  readonly #scenario: BackupScenario;
  readonly #history: WorkHistory;
  readonly #process = this.process('application');
  readonly #admin: Admin = this.admin(this.#process);
  readonly #tidemark: Tidemark;
  readonly #died = new Set<string>();

  constructor(world: SimWorld, scenario: BackupScenario, history: WorkHistory) {
    const network = new ClientNetwork(world, world.prng.fork('client network'));
    super(world, network, { ...scenario, workerMs: Infinity }, world.prng.fork('applications'));
    this.#scenario = scenario;
    this.#history = history;
    const { brokers, ...own } = this.#process.options;
    const onError = (error: unknown): void => this.note(error);
    this.#tidemark = connect(brokers, { ...own, config: CLIENT_CONFIG, sendTimeout: 3_000, onError });
  }

  /** For the first cluster, before its faults. */
  async setUp(): Promise<void> {
    const { partitions, backupIntervalMs, uploadIntervalsMs } = this.#scenario;
    const { configs, queues, topics } = this.#admin;
    const alter = (type: 'broker' | 'group' | 'topic', name: string, changes: Record<string, string>) =>
      configs.alter({ resource: { type, name }, changes });
    for (const name of [ORDERS, EFFECTS]) await topics.create({ name, partitions });
    await queues.create(JOBS, { partitions, ...RETRIES });
    await alter('group', JOBS, { 'share.record.lock.duration.ms': '1000' });
    for (const name of [ORDERS, EFFECTS, JOBS])
      await alter('topic', name, { 'remote.storage.enable': 'true' });
    for (const [at, name] of TOPICS.entries())
      await alter('topic', name, { 'remote.upload.interval.ms': `${uploadIntervalsMs[at]}` });
    await alter('broker', '', { 'log.remote.upload.interval.ms': `${backupIntervalMs}` });
  }

  /** Repeats the command until it succeeds. */
  async restore(): Promise<void> {
    const { cluster, groups, topics } = this.#admin;
    const attempt = async () => {
      const report = await cluster.restore({ sourceCluster: (await topics.listStored()).sourceCluster });
      if (report.result.endsWith('restored')) return report;
      const damages = report.topics.flatMap(({ partitions }) => partitions.map(({ damage }) => damage));
      throw new Error(`${report.result} ${damages.join(' ')}`);
    };
    const remember = (error: unknown): never => {
      this.restoreError = String(error);
      throw error;
    };
    this.#history.restored(await this.until(this.#process, () => attempt().catch(remember)));
    await this.until(this.#process, async () => {
      // A backup can be older than the first worker.
      const listed = await groups.listShareOffsets(JOBS).catch(unless('GROUP_ID_NOT_FOUND'));
      const shared = (listed ?? []).map((each) => ({
        ...each,
        offset: each.startOffset,
      }));
      const positions = [...(await groups.listOffsets(GROUP)), ...shared];
      const ends = await topics.listOffsets(
        positions.map(({ topic, partition }) => ({ topic, partition, spec: 'end' })),
      );
      for (const [at, { topic, partition, offset }] of positions.entries()) {
        const end = ends[at]!;
        if (offset > end.offset)
          this.world.violations.report(
            'offset-beyond-end',
            `${topic}-${partition} ends at ${end.offset}, and its group is at ${offset}`,
          );
      }
    });
  }

  start(): void {
    this.restoreError = undefined;
    const tidemark = this.#tidemark;
    tidemark.topic<string>(ORDERS).process(
      GROUP,
      ({ data, transaction }) => {
        this.#history.started(data);
        return tidemark.topic(EFFECTS).send(data, { transaction });
      },
      RETRIES,
    );
    tidemark.queue<string>(JOBS).process((job) => this.#handle(job), { concurrency: 4 });
    for (const writer of ['a', 'b']) this.track(`writer ${writer}`, this.#write(writer));
    void this.#follow();
    void this.#resend();
  }

  /** A write that fails is not repeated, so it may or may not exist. */
  async #write(writer: string): Promise<void> {
    const { clock, work } = this.world;
    while (!this.faultsStopped) {
      await this.#process.pause(1 + this.prng.below(4 * this.options.pauseMs));
      try {
        const write = await this.#writeOne(`${writer}${Math.floor(clock.wallMs())}`);
        write.acknowledgedMs = clock.wallMs();
        work.records += write.ids.length;
        work.batches++;
      } catch (error) {
        this.note(error);
      }
    }
  }

  async #writeOne(name: string): Promise<Write> {
    const tidemark = this.#tidemark;
    const [orders, jobs] = [tidemark.topic(ORDERS), tidemark.queue(JOBS)];
    const delay = this.prng.chance(2) ? 1 + this.prng.below(MAX_DELAY_MS) : undefined;
    const kinds = this.prng.pick([
      ['order'],
      ['job'],
      ['job'],
      ['order', 'job'],
      ['parent', 'left', 'right'],
    ]);
    const write: Write = { ids: kinds.map((kind) => `${kind}-${name}`) };
    const [first, ...others] = write.ids;
    this.#history.writes.push(write);
    if (kinds[0] === 'parent') {
      await tidemark.addFlow({
        queue: JOBS,
        data: first,
        children: others.map((data) => ({ queue: JOBS, data, delay })),
      });
    } else if (others.length > 0) {
      await tidemark.transaction((transaction) =>
        Promise.all([orders.send(first, { transaction }), jobs.add(others[0], { delay, transaction })]),
      );
    } else if (kinds[0] === 'order') await orders.send(first);
    else {
      const [, partition, offset] = (await jobs.add(first, { delay })).id.split(':');
      write.position = { partition: Number(partition), offset: Number(offset) };
    }
    return write;
  }

  async #handle(job: QueueJob<string>): Promise<void> {
    const id = job.data;
    this.#history.started(id);
    if (id.startsWith('parent')) {
      const states = (await job.children()).map(({ state }) => state).join();
      if (states !== 'completed,completed')
        this.world.violations.report('parent-ready-early', `the children of ${id} are [${states}]`);
    }
    await this.#process.pause(this.prng.below(30));
    if (!this.faultsStopped && !this.#died.has(id) && this.prng.chance(5)) {
      this.#died.add(id);
      throw new UnrecoverableError('it needs an operator');
    }
    // The key keeps the effects of a flow in order.
    await this.#tidemark.topic(EFFECTS).send(id, { key: id.split('-')[1]!, transaction: job.transaction });
  }

  async #resend(): Promise<void> {
    for (;;) {
      await this.#process.pause(this.prng.below(600));
      await this.until(this.#process, () => this.#admin.queues.closeDeadJobs(JOBS, 'resend'));
    }
  }

  async #follow(): Promise<void> {
    const config = {
      ...CLIENT_CONFIG,
      'isolation.level': 'read_committed',
      'auto.offset.reset': 'earliest',
    } as const;
    const consumer = new Consumer({ ...this.#process.options, config });
    await this.until(this.#process, () => consumer.assignAll([ORDERS, JOBS, EFFECTS]));
    for (;;) {
      for (const { topic, value } of await this.until(this.#process, () =>
        consumer.poll({ timeoutMs: 1_000 }),
      ))
        this.#history.read(topic, JSON.parse(decodeUtf8(value!)) as string, this.world.clock.wallMs());
    }
  }
}
