import { expect } from 'chai';
import {
  CommitFailed,
  ProducerFenced,
  ShareConsumer,
  TransactionNotVisible,
  TransactionOutcomeUnknown,
  type Producer,
  type ProducerConfigOptions,
  type Transaction,
} from '@tidemark/client';
import type { ErrorName } from '@tidemark/core';
import { batchBaseSequence, batchProducerEpoch } from '@tidemark/record';
import { controlBatch } from '../batches.ts';
import { quiet, until } from '../fakes/test-clock.ts';
import { numbered, pollValues, rejection, startFixture, type Fixture } from '../fixture.ts';
import { GroupScenario, valuesOf } from '../group/group-scenario.ts';

describe('a transactional producer', () => {
  let fixture: Fixture;
  beforeEach(async () => {
    fixture = await startFixture();
    fixture.cluster.addTopic('orders', 1);
    fixture.cluster.addTopic('audit', 1);
  });
  afterEach(() => fixture.stop());

  const producer = (config: ProducerConfigOptions = {}): Producer<string, string> =>
    fixture.producer({ config: { 'transactional.id': 'copy', ...config } });
  const committed = (topic = 'orders'): string[] =>
    fixture.cluster.transactions.committed(fixture.cluster.partition(topic));
  const write =
    (...values: string[]) =>
    (tx: Transaction<string, string>) => {
      for (const value of values) void tx.send({ topic: 'orders', value });
    };

  it('commits records of several topics together, each transaction with its own epoch', async () => {
    const writer = producer();
    const result = await writer.transaction(async (tx) => {
      await tx.send({ topic: 'orders', value: 'a' });
      void tx.send({ topic: 'audit', value: 'a!' });
      return 'done';
    });
    await writer.transaction(write('b'));
    expect(result).to.equal('done');
    expect([committed(), committed('audit')]).to.deep.equal([['a', 'b'], ['a!']]);
    const { batches } = fixture.cluster.partition('orders');
    expect(batches.map((batch) => batchProducerEpoch(batch))).to.deep.equal([0, 1]);
    expect(batches.map((batch) => batchBaseSequence(batch))).to.deep.equal([0, 0]);
  });

  it('aborts if the callback throws, rejects with its error, and continues', async () => {
    const writer = producer();
    const failure = new Error('no stock');
    const failed = writer.transaction(async (tx) => {
      await tx.send({ topic: 'orders', value: 'a' });
      throw failure;
    });
    expect(await rejection(failed)).to.equal(failure);
    await writer.transaction(write('b'));
    expect(committed()).to.deep.equal(['b']);
    expect(fixture.cluster.transactions.requests).to.deep.equal(['init', 'abort', 'commit']);
  });

  it('aborts if a record fails, even if it is not awaited, and fails the records behind it', async () => {
    const writer = producer({ 'max.request.size': 1000 });
    const failed = writer.transaction((tx) => {
      void tx.send({ topic: 'orders', value: 'a' });
      void tx.send({ topic: 'orders', value: 'x'.repeat(2000) });
    });
    expect((await rejection(failed)).error).to.equal('MESSAGE_TOO_LARGE');
    await writer.transaction(write('b'));
    expect(committed()).to.deep.equal(['b']);
  });

  it('aborts if it gets a share consumer for the offsets, and says why', async () => {
    const queue = new ShareConsumer({
      brokers: fixture.cluster.bootstrap,
      groupId: 'workers',
      topics: ['audit'],
    });
    const failed = producer().transaction(async (tx) => {
      await tx.send({ topic: 'orders', value: 'a' });
      await tx.sendOffsets(queue as never);
    });
    const { message } = await rejection(failed).finally(() => queue.close());
    expect(message).to.match(/INVALID_REQUEST.*ShareConsumer cannot be part of a transaction/);
    expect(committed()).to.deep.equal([]);
  });

  it('sends nothing for a transaction without records', async () => {
    const writer = producer();
    await writer.transaction(() => undefined);
    expect(fixture.cluster.transactions.requests).to.deep.equal(['init']);
  });

  it('repeats a commit whose response was lost', async () => {
    const { transactions } = fixture.cluster;
    transactions.onRequest = (name) =>
      name === 'commit' && transactions.requests.length === 2 ? 'lose' : undefined;
    const writer = producer();
    await writer.transaction(write('a'));
    await writer.transaction(write('b'));
    expect(transactions.requests).to.deep.equal(['init', 'commit', 'commit', 'commit']);
    expect(committed()).to.deep.equal(['a', 'b']);
  });

  it('says that the outcome is unknown if the coordinator stays silent, and finds out later', async () => {
    const { transactions } = fixture.cluster;
    const writer = producer({ 'max.block.ms': 3000 });
    transactions.onRequest = (name) => (name === 'commit' ? 'lose' : undefined);
    await writer.beginTransaction();
    await writer.send({ topic: 'orders', value: 'a' });
    transactions.onRequest = () => 'COORDINATOR_LOAD_IN_PROGRESS';
    const error = await rejection(writer.commitTransaction());
    expect(error.error).to.equal('REQUEST_TIMED_OUT');
    expect(error.message).to.include('unknown whether the transaction was committed');
    expect((await rejection(writer.abortTransaction())).error).to.equal('INVALID_TXN_STATE');
    transactions.onRequest = () => undefined;
    await writer.commitTransaction();
    expect(committed()).to.deep.equal(['a']);
  });

  it('names transaction.timeout.ms if the brokers have aborted the transaction, and continues', async () => {
    const { transactions } = fixture.cluster;
    const writer = producer();
    const beforeCommit = writer.transaction(async (tx) => {
      await tx.send({ topic: 'orders', value: 'a' });
      transactions.timeOut('copy');
    });
    const beforeRecord = async (): Promise<void> =>
      writer.transaction(async (tx) => {
        await tx.send({ topic: 'orders', value: 'b' });
        transactions.timeOut('copy');
        await tx.send({ topic: 'audit', value: 'c' });
      });
    for (const failed of [beforeCommit, beforeCommit.catch(beforeRecord)]) {
      const error = await rejection(failed);
      expect(error.error).to.equal('TRANSACTION_ABORTABLE');
      expect(error.message).to.include('transaction.timeout.ms (60000)');
    }
    await writer.transaction(write('d'));
    expect(committed()).to.deep.equal(['d']);
  });

  it('is fenced by a newer producer with the same ID, and says so', async () => {
    const older = producer();
    let newer: Producer<string, string> | undefined;
    const failed = older.transaction(async (tx) => {
      await tx.send({ topic: 'orders', value: 'a' });
      newer = producer();
      await newer.initTransactions();
      await tx.send({ topic: 'orders', value: 'b' });
    });
    const error = await rejection(failed);
    expect(error.error).to.equal('PRODUCER_FENCED');
    expect(error.message).to.include('another producer uses transactional.id "copy"');
    expect((await rejection(older.transaction(write('c')))).error).to.equal('PRODUCER_FENCED');
    await newer!.transaction(write('d'));
    expect(committed()).to.deep.equal(['d']);
  });

  it('aborts the open transaction of an earlier producer before it is used', async () => {
    const failed = producer();
    await failed.beginTransaction();
    await failed.send({ topic: 'orders', value: 'a' });
    const { transactions } = fixture.cluster;
    const next = producer();
    // The coordinator responds to the first request with a retriable error and aborts the transaction.
    await until(() => transactions.requests.length === 3);
    expect((await rejection(failed.commitTransaction())).error).to.equal('PRODUCER_FENCED');
    await next.transaction(write('b'));
    expect(committed()).to.deep.equal(['b']);
    expect(transactions.requests).to.deep.equal(['init', 'init', 'init', 'commit', 'commit']);
  });

  it('reports an error of its start only to the first call, which tries again', async () => {
    const { transactions } = fixture.cluster;
    transactions.onRequest = () => 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED';
    const writer = producer();
    await until(() => transactions.requests.length === 1);
    await quiet();
    expect((await rejection(writer.transaction(write('a')))).error).to.equal(
      'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
    );
    transactions.onRequest = () => undefined;
    await writer.transaction(write('b'));
    expect(committed()).to.deep.equal(['b']);
    expect(fixture.errors).to.deep.equal([]);
  });

  it('can be closed while it starts', async () => {
    const { transactions } = fixture.cluster;
    transactions.onRequest = () => 'COORDINATOR_LOAD_IN_PROGRESS';
    const writer = producer();
    await until(() => transactions.requests.length === 1);
    await writer.close();
    expect(fixture.clock.pending).to.equal(0);
    await producer().close();
    expect(fixture.clock.pending).to.equal(0);
  });

  describe('does not claim that a transaction was aborted that may be committed,', () => {
    /**
     * Commits a record. The first attempt succeeds without saying so. `change` happens before the second one,
     * which returns `second`.
     */
    const commit = (first: ErrorName | 'lose', change: () => void, second?: ErrorName): Promise<unknown> => {
      const { transactions } = fixture.cluster;
      let attempts = 0;
      transactions.onRequest = (name) => {
        if (name !== 'commit' || ++attempts > 2) return undefined;
        if (attempts === 1) return first === 'lose' ? first : { afterwards: first };
        change();
        return second;
      };
      return writer.transaction(write('a'));
    };
    let writer: Producer<string, string>;
    beforeEach(() => void (writer = producer()));

    for (const first of ['lose', 'NOT_COORDINATOR', 'COORDINATOR_NOT_AVAILABLE'] as const) {
      it(`when it is fenced after ${first}`, async () => {
        const error = await rejection(commit(first, () => fixture.cluster.transactions.takeOver('copy')));
        expect(error).to.be.instanceOf(ProducerFenced);
        expect(error.message).to.include('unknown whether its last transaction was committed');
        expect(committed()).to.deep.equal(['a']);
      });
    }

    it('when the coordinator no longer knows the producer ID', async () => {
      const error = await rejection(commit('lose', () => fixture.cluster.transactions.expire('copy')));
      expect(error).to.be.instanceOf(TransactionOutcomeUnknown);
      expect(error.message).to.include('Check whether its records exist');
      await writer.transaction(write('b'));
      expect(committed()).to.deep.equal(['a', 'b']);
    });

    it('when it may not use its transactional ID any more', async () => {
      const error = await rejection(commit('lose', () => undefined, 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED'));
      expect(error).to.be.instanceOf(TransactionOutcomeUnknown);
      await writer.commitTransaction();
      expect(committed()).to.deep.equal(['a']);
    });

    it('when it is fenced before it repeats the call', async () => {
      const { transactions } = fixture.cluster;
      writer = producer({ 'max.block.ms': 3000 });
      await writer.initTransactions();
      let attempts = 0;
      transactions.onRequest = () => (attempts++ === 0 ? 'lose' : 'COORDINATOR_LOAD_IN_PROGRESS');
      expect(await rejection(writer.transaction(write('a')))).to.be.instanceOf(TransactionOutcomeUnknown);
      transactions.onRequest = () => undefined;
      transactions.takeOver('copy');
      const error = await rejection(writer.commitTransaction());
      expect(error.message).to.include('unknown whether its last transaction was committed');
    });
  });

  it('gets another producer ID if the transactional ID has expired', async () => {
    const writer = producer();
    await writer.transaction(write('a'));
    fixture.cluster.transactions.expire('copy');
    await rejection(writer.transaction(write('b')));
    await writer.transaction(write('c'));
    expect(committed()).to.deep.equal(['a', 'c']);
  });

  it('splits a batch that the broker rejects without leaving a gap in the sequence', async () => {
    fixture.cluster.onProduce = ({ recordCount }) => (recordCount > 2 ? 'MESSAGE_TOO_LARGE' : 'store');
    const values = numbered(7);
    await producer().transaction(write(...values));
    expect(committed()).to.deep.equal(values);
    const { batches } = fixture.cluster.partition('orders');
    expect(batches.every((batch) => batchProducerEpoch(batch) === 0)).to.equal(true);
  });

  it('keeps the producer ID in the parts of a batch that fit into a request only when compressed', async () => {
    fixture.cluster.onProduce = ({ recordCount }) => (recordCount > 1 ? 'MESSAGE_TOO_LARGE' : 'store');
    const values = numbered(3, 'x'.repeat(20_000));
    const writer = producer({
      'compression.type': 'zstd',
      'batch.size': 100_000,
      'max.request.size': 10_000,
    });
    await writer.transaction(write(...values));
    expect(writer.metrics.batchesSplit).to.be.above(0);
    expect(
      fixture.cluster
        .partition('orders')
        .batches.slice(0, 3)
        .map((batch) => batchBaseSequence(batch)),
    ).to.deep.equal([0, 1, 2]);
    expect(committed()).to.deep.equal(values);
  });

  it('retries a batch after a lost connection with its sequence number', async () => {
    let cuts = 1;
    fixture.cluster.onProduce = () => (cuts-- > 0 ? 'store-and-cut' : 'store');
    await producer().transaction(write('a', 'b'));
    expect(committed()).to.deep.equal(['a', 'b']);
  });

  it('waits until readers can see the records, and says that they are committed if that takes too long', async () => {
    const orders = fixture.cluster.partition('orders');
    orders.lastStableOffset = 0;
    const writer = producer({ 'max.block.ms': 5000 });
    const late = await rejection(writer.transaction(write('a'), { waitUntilVisible: true }));
    expect(late).to.be.instanceOf(TransactionNotVisible);
    expect(late.message).to.match(/is committed, so do not repeat it.*orders-0 after 5000 ms/);
    const visible = writer.transaction(write('b'), { waitUntilVisible: true });
    await until(() => committed().length === 2);
    orders.lastStableOffset = undefined;
    await visible;
  });

  it('rejects calls in the wrong order with the next step', async () => {
    const writer = producer();
    const outside = await rejection(writer.send({ topic: 'orders', value: 'a' }));
    expect(outside.message).to.include('call beginTransaction() first');
    expect(() => writer.sendOneWay({ topic: 'orders', value: 'a' })).to.throw('no transaction is open');
    expect((await rejection(writer.commitTransaction())).message).to.include('no transaction is open');
    await writer.beginTransaction();
    expect((await rejection(writer.beginTransaction())).message).to.include('use several producers');
    await writer.abortTransaction();
    let leaked: Transaction<string, string> | undefined;
    await writer.transaction((tx) => void (leaked = tx));
    const late = await rejection(leaked!.send({ topic: 'orders', value: 'late' }));
    expect(late.message).to.include('the transaction has ended');
    expect(() => fixture.producer().beginTransaction()).to.throw('the producer has no transactional.id');
  });

  it('aborts the open transaction when it is closed', async () => {
    const writer = producer();
    await writer.beginTransaction();
    await writer.send({ topic: 'orders', value: 'a' });
    await writer.close();
    expect(fixture.cluster.transactions.requests).to.deep.equal(['init', 'abort']);
    expect(fixture.clock.pending).to.equal(0);
  });

  it('requires acks=all', () => {
    expect(() => producer({ acks: 1 })).to.throw(
      'requires enable.idempotence=true, which is off with acks=1',
    );
  });
});

describe('offsets in a transaction', () => {
  let fixture: Fixture;
  let scenario: GroupScenario;
  let producer: Producer<string, string>;
  beforeEach(async () => {
    fixture = await startFixture(2);
    scenario = new GroupScenario(fixture);
    producer = fixture.producer({ config: { 'transactional.id': 'copy' } });
  });
  afterEach(() => fixture.stop());

  it('are the positions of the consumer, sent with its generation', async () => {
    scenario.place(0, 'a', 'b');
    const consumer = scenario.member({ 'enable.auto.commit': false });
    consumer.subscribe(['orders']);
    await scenario.read(consumer, 2);
    await producer.transaction((tx) => tx.sendOffsets(consumer));
    const { generationId } = consumer.groupMetadata();
    const { transactions } = fixture.cluster;
    expect(transactions.offsets).to.deep.equal([{ epoch: 0, offset: 2, generation: generationId }]);
    // There are no new records, only the marker of their transaction. Nothing needs to be committed.
    fixture.cluster.partition('orders').place(controlBatch());
    fixture.cluster.pumpAll();
    while ((await consumer.position(orders(0))) < 3) await consumer.poll({ timeoutMs: 1 });
    await producer.transaction((tx) => tx.sendOffsets(consumer));
    expect(transactions.requests).to.deep.equal(['init', 'offsets', 'commit']);
    await producer.transaction((tx) => tx.sendOffsets(consumer.groupMetadata(), [orders(1)]));
    expect(transactions.offsets.at(-1)).to.deep.equal({ epoch: 1, offset: 1, generation: generationId });
  });

  it('are also sent if the consumer reads below the committed offset', async () => {
    scenario.place(0, 'a', 'b', 'c');
    const consumer = scenario.member({ 'enable.auto.commit': false });
    consumer.subscribe(['orders']);
    await scenario.read(consumer, 3);
    await producer.transaction((tx) => tx.sendOffsets(consumer));
    consumer.seek(orders(0), 'start');
    expect(await pollValues(consumer, 1)).to.deep.equal(['a']);
    await producer.transaction((tx) => tx.sendOffsets(consumer));
    expect(fixture.cluster.transactions.offsets.map(({ offset }) => offset)).to.deep.equal([3, 1]);
  });

  it('are sent again if seekToCommitted() was called while they were on their way', async () => {
    scenario.place(0, 'a', 'b');
    const consumer = scenario.member({ 'enable.auto.commit': false });
    consumer.subscribe(['orders']);
    await scenario.read(consumer, 2);
    const failed = producer.transaction(async (tx) => {
      const sending = tx.sendOffsets(consumer);
      consumer.seekToCommitted();
      await sending;
      throw new Error('the application has failed');
    });
    await rejection(failed);
    expect(valuesOf(await scenario.read(consumer, 2))).to.deep.equal(['a', 'b']);
    await producer.transaction((tx) => tx.sendOffsets(consumer));
    const { requests } = fixture.cluster.transactions;
    expect(requests).to.deep.equal(['init', 'offsets', 'abort', 'offsets', 'commit']);
  });

  describe('are not lost if the transaction is repeated without seekToCommitted()', () => {
    let consumer: ReturnType<GroupScenario['member']>;
    beforeEach(async () => {
      scenario.place(0, 'a', 'b');
      consumer = scenario.member({ 'enable.auto.commit': false, 'max.poll.interval.ms': 60_000 });
      consumer.subscribe(['orders']);
      await scenario.read(consumer, 2);
      const failed = producer.transaction(async (tx) => {
        await tx.sendOffsets(consumer);
        throw new Error('the application has failed');
      });
      expect((await rejection(failed)).message).to.equal('the application has failed');
    });

    it('but sent again', async () => {
      await producer.transaction((tx) => tx.sendOffsets(consumer));
      const { offsets, requests } = fixture.cluster.transactions;
      expect(offsets.map(({ epoch, offset }) => [epoch, offset])).to.deep.equal([
        [0, 2],
        [1, 2],
      ]);
      expect(requests).to.deep.equal(['init', 'offsets', 'abort', 'offsets', 'commit']);
    });

    it('but rejected if other members read the records again', async () => {
      await scenario.pass(60_000);
      await until(() => consumer.assignment.length === 0);
      const error = await rejection(producer.transaction((tx) => tx.sendOffsets(consumer)));
      expect(error).to.be.instanceOf(CommitFailed);
      expect(error.message).to.match(/orders-0@2 failed.*call consumer.seekToCommitted\(\)/);
    });
  });

  it('are rejected if the group reassigns a partition before the transaction is aborted', async () => {
    scenario.place(0, 'a', 'b');
    const consumer = scenario.member({ 'enable.auto.commit': false, 'max.poll.interval.ms': 60_000 });
    consumer.subscribe(['orders']);
    await scenario.read(consumer, 2);
    const failed = producer.transaction(async (tx) => {
      await tx.sendOffsets(consumer);
      await scenario.pass(60_000);
      await until(() => consumer.assignment.length === 0);
      throw new Error('the application has failed');
    });
    await rejection(failed);
    const repeated = () => producer.transaction((tx) => tx.sendOffsets(consumer));
    expect(await rejection(repeated())).to.be.instanceOf(CommitFailed);
    consumer.seekToCommitted();
    await repeated();
  });

  it('are rejected if the consumer also commits automatically', async () => {
    const consumer = scenario.member();
    const error = await rejection(producer.transaction((tx) => tx.sendOffsets(consumer)));
    expect(error.message).to.include('set enable.auto.commit=false');
  });

  it('are rejected if the group has reassigned partitions whose records are being processed', async () => {
    scenario.place(0, 'a', 'b');
    const consumer = scenario.member({ 'enable.auto.commit': false, 'max.poll.interval.ms': 60_000 });
    consumer.subscribe(['orders']);
    await scenario.read(consumer, 2);
    await scenario.pass(60_000);
    await until(() => consumer.assignment.length === 0);
    // The consumer is back in the group, but the records of the transaction belong to its former assignment.
    await consumer.poll({ timeoutMs: 1 });
    for (let attempt = 0; attempt < 2; attempt++) {
      const error = await rejection(producer.transaction((tx) => tx.sendOffsets(consumer)));
      expect(error).to.be.instanceOf(CommitFailed);
      expect(error.message).to.match(/orders-0@2 failed.*call consumer.seekToCommitted\(\)/);
    }
    consumer.seekToCommitted();
    expect(valuesOf(await scenario.read(consumer, 2))).to.deep.equal(['a', 'b']);
    await producer.transaction((tx) => tx.sendOffsets(consumer));
    expect(fixture.cluster.transactions.offsets.map(({ offset }) => offset)).to.deep.equal([2]);
  });
});

const orders = (offset: number) => ({ topic: 'orders', partition: 0, offset });
