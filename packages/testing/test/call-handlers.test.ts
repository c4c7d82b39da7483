import {
  connect,
  Postpone,
  TOMBSTONE,
  UnrecoverableError,
  type QueueJob,
  type TopicEvent,
} from '@tidemark/client';
import {
  callWithJob,
  callWithRecord,
  type HandlerOutcome,
  type TestJob,
  type TestRecord,
  type TestWrite,
} from '@tidemark/testing';
import { expect } from 'chai';

const failureOf = (call: Promise<unknown>): Promise<unknown> => call.catch((error: unknown) => error);
const topicsOf = ({ writes }: HandlerOutcome<unknown>): string[] =>
  writes.map(({ topic }: TestWrite) => topic);

describe('a handler that is called without a broker', () => {
  // Nothing listens at this address, and writes in a transaction do not connect.
  const tidemark = connect('127.0.0.1:1');
  const [invoices, prices] = [tidemark.queue('invoices'), tidemark.topic('prices')];
  after(() => tidemark.close());

  it('gets the record, and its writes are reported in order', async () => {
    const handler = async ({ data, key, headers, attempt, transaction }: TopicEvent<{ total: bigint }>) => {
      await invoices.add(data, { transaction, headers, id: `invoice-${key}`, name: 'bill', delay: '1s' });
      await prices.send(TOMBSTONE, { transaction, key });
      return attempt;
    };
    const data = { total: 2n ** 60n };
    const { result, writes } = await callWithRecord(handler, {
      data,
      key: 'ann',
      headers: { a: 'b' },
      attempt: 3,
    });
    expect(result).to.equal(3);
    expect(writes).to.have.length(2);
    expect(writes[0]).to.deep.include({
      topic: 'invoices',
      data,
      id: 'invoice-ann',
      name: 'bill',
      delayMs: 1_000,
    });
    expect(writes[0]!.headers).to.deep.equal({ a: Buffer.from('b') });
    expect(writes[1]).to.deep.include({ topic: 'prices', key: 'ann', data: undefined, isTombstone: true });
  });

  it('can get a tombstone', async () => {
    const { result } = await callWithRecord(({ isTombstone, data }) => [isTombstone, data], {
      data: TOMBSTONE,
    });
    expect(result).to.deep.equal([true, undefined]);
  });

  it('gets the job and its children, and its progress and log are reported', async () => {
    const child = {
      queue: 'parts',
      id: 'a',
      optional: false,
      state: 'completed',
      result: 2,
      reason: undefined,
    } as const;
    const handler = async (job: QueueJob<number>) => {
      job.progress({ percent: 50 });
      job.log(`${job.id} ${job.name} ${job.isLastAttempt}`);
      await tidemark.addFlow(
        { queue: invoices, data: 1, children: [{ queue: 'parts' }] },
        { transaction: job.transaction },
      );
      return job.data * (await job.children<number>())[0]!.result;
    };
    const outcome = await callWithJob(handler, {
      data: 21,
      id: 'x',
      name: 'sum',
      isLastAttempt: true,
      children: [child],
    });
    expect(outcome).to.deep.include({ result: 42, progress: [{ percent: 50 }], logs: ['x sum true'] });
    expect(topicsOf(outcome)).to.deep.equal(['invoices', 'parts']);
  });

  it('fails where a worker would fail the attempt', async () => {
    const job: TestJob<number> & TestRecord<number> = { data: 1 };
    expect(await failureOf(callWithJob(() => Promise.reject(new Postpone('1s')), job))).to.be.instanceOf(
      Postpone,
    );
    expect(await failureOf(callWithJob(() => new Map(), job))).to.be.instanceOf(UnrecoverableError);
    const unawaited = callWithRecord(({ transaction }) => void prices.send(NaN, { transaction }), job);
    expect(await failureOf(unawaited)).to.have.property('error', 'INVALID_RECORD');
  });
});
