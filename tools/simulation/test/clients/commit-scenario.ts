// Jobs of the queue `orders`, which have only one attempt, and workers that add the next step to `mails`.
import { expect } from 'chai';
import { connect, type QueueJob, type Tidemark } from '@tidemark/client';
import { encodeUtf8 } from '@tidemark/core';
import { ResumingWorker } from '../../src/clients/resuming-worker.ts';
import { ClientFixture, failureOf } from './client-fixture.ts';

export const LOCK_MS = 2_000;

type Handler = (job: QueueJob<string>, tidemark: Tidemark) => unknown;

export const addMail: Handler = ({ data, transaction }, tidemark) =>
  void tidemark.queue('mails').add(data, { transaction });

export class CommitScenario {
  readonly fixture: ClientFixture;
  readonly tidemark: Tidemark;
  /** The IDs of the jobs that workers have started. */
  readonly runs: string[] = [];
  readonly errors: string[] = [];
  readonly #namespace: string | undefined;

  constructor(fixture: ClientFixture, namespace?: string) {
    this.fixture = fixture;
    this.#namespace = namespace;
    this.tidemark = this.start('operator').tidemark;
  }

  get orders() {
    return this.tidemark.queue<string>('orders', { attempts: 1 });
  }

  start(name: string, sendTimeout = 60_000) {
    const process = this.fixture.process(name);
    const { brokers, clock, random, transport } = process.options;
    const onError = (error: unknown): void => void this.errors.push(String(error));
    const options = { clock, random, transport, onError, sendTimeout, namespace: this.#namespace };
    return { process, tidemark: connect(brokers, options) };
  }

  /** A process whose name begins with `gateway` is a user of its own, and so can have a quota. */
  work(handler = addMail, { concurrency = 4, name = 'gateway-node' } = {}) {
    const worker = this.start(name, 1_000);
    const run = (job: QueueJob<string>): unknown => (this.runs.push(job.id), handler(job, worker.tidemark));
    worker.tidemark.queue<string>('orders').process(run, { concurrency });
    return worker;
  }

  /** Does the same as `work` on a stream of ProcessJobs. */
  workOnStream(queue = 'mails', address = this.fixture.network.addresses[0]!) {
    const process = this.fixture.process('gateway-worker');
    const worker = new ResumingWorker(
      process,
      { queue: 'orders', slots: 2 },
      ({ job, warning, confirmed }) => {
        for (const error of [warning, ...(confirmed?.results.map((each) => each.error) ?? [])])
          if (error) this.errors.push(error.message);
        if (!job) return;
        this.runs.push(job.id);
        worker.finish(job, { completed: { jobs: [{ queue, job: { data: encodeUtf8('1') } }] } });
      },
    );
    return { worker, call: worker.connect(address) };
  }

  async add(...ids: string[]): Promise<void> {
    await Promise.all(ids.map((id) => this.orders.add(id, { id })));
  }

  /** Returns the function that makes space. */
  async fillMails(): Promise<() => unknown> {
    const mails = this.tidemark.queue('mails', { maxBacklog: { jobs: 1 } });
    await mails.add('first');
    return () => mails.process(() => undefined);
  }

  async blocked(id: string): Promise<string> {
    await this.fixture.until(async () => (await this.orders.find(id))?.blockedBy);
    return (await this.orders.find(id))!.blockedBy!;
  }

  async expectCompleted(...ids: string[]): Promise<void> {
    for (const id of ids) {
      await this.fixture.until(
        async () => (await this.orders.find(id))?.finishedAt ?? this.fixture.pause(300),
      );
      expect(await this.orders.find(id), this.errors.join('\n')).to.include({
        state: 'completed',
        attempts: 1,
      });
    }
  }

  async expectCompletedOnce(...ids: string[]): Promise<void> {
    await this.expectCompleted(...ids);
    expect(this.runs.filter((id) => ids.includes(id))).to.have.members(ids);
  }

  /** The job is dead within moments, after a single run. */
  async expectRejected(id: string, reason: string): Promise<void> {
    expect(await failureOf(this.orders.wait(id, { timeout: 3_000 })), this.errors.join('\n')).to.include(
      reason,
    );
    expect(this.runs.filter((each) => each === id)).to.have.length(1);
  }

  async tookMs(call: () => Promise<unknown>): Promise<number> {
    const startedMs = this.fixture.nowMs;
    await call();
    return this.fixture.nowMs - startedMs;
  }
}

export function commitScenario(
  title: string,
  body: (scenario: CommitScenario, fixture: ClientFixture) => Promise<void>,
  brokerSettings: readonly string[] = [],
): void {
  const run = async (fixture: ClientFixture): Promise<void> => {
    await fixture.admin.queues.create('orders', { attempts: 1 });
    await fixture.configureGroup('orders', { 'share.record.lock.duration.ms': `${LOCK_MS}` });
    await body(new CommitScenario(fixture), fixture);
  };
  it(title, () =>
    ClientFixture.run(run, {
      segmentBytes: 4_000_000,
      maxEvents: 500_000,
      hasDefaultTimeouts: true,
      brokerSettings,
    }),
  );
}
