// An application with orders that a group copies, jobs with delays, flows and resent dead letters, and
// transactions that add an order and a job.

import { connect, Consumer, UnrecoverableError, type QueueJob, type Tidemark } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { decodeUtf8 } from '@tidemark/core';
import {
  ApplicationLoad,
  CLIENT_CONFIG,
  unless,
  type ApplicationLoadOptions,
} from '../clients/application-load.ts';
import type { ClientNetwork } from '../clients/client-network.ts';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import { EFFECTS, JOBS, MAX_DELAY_MS, ORDERS, READER_CONFIG, RETRIES } from './backup-options.ts';
import type { WorkHistory, Write } from './work-history.ts';

const GROUP = 'copier';

export class WorkLoad extends ApplicationLoad {
  readonly clients = ['application'];
  readonly #history: WorkHistory;
  readonly #process = this.process('application');
  readonly #admin: Admin = this.admin(this.#process);
  readonly #tidemark: Tidemark;
  readonly #died = new Set<string>();

  constructor(
    world: SimWorld,
    network: ClientNetwork,
    options: ApplicationLoadOptions,
    history: WorkHistory,
  ) {
    super(world, network, options, world.prng.fork('applications'));
    this.#history = history;
    const { brokers, ...own } = this.#process.options;
    const onError = (error: unknown): void => this.note(error);
    this.#tidemark = connect(brokers, { ...own, config: CLIENT_CONFIG, sendTimeout: 3_000, onError });
  }

  /** Call this after a restore, before `start`. */
  async checkOffsets(): Promise<void> {
    const { groups, topics } = this.#admin;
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
    const consumer = new Consumer({ ...this.#process.options, config: READER_CONFIG });
    await this.until(this.#process, () => consumer.assignAll([ORDERS, JOBS, EFFECTS]));
    for (;;) {
      for (const { topic, value } of await this.until(this.#process, () =>
        consumer.poll({ timeoutMs: 1_000 }),
      ))
        this.#history.read(topic, JSON.parse(decodeUtf8(value!)) as string, this.world.clock.wallMs());
    }
  }
}
