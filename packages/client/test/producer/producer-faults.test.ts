// Producer behavior during failures: records are neither lost, duplicated nor reordered.
import { expect } from 'chai';
import fc from 'fast-check';
import type { Producer, Receipt } from '@tidemark/client';
import { itRepeatedly } from '../../../../test/repeated.ts';
import type { Fault } from '../fakes/fake-cluster.ts';
import { quiet, until } from '../fakes/test-clock.ts';
import { numbered, rejection, startFixture, type Fixture } from '../fixture.ts';

describe('producer fault handling', () => {
  let fixture: Fixture;
  beforeEach(async () => {
    fixture = await startFixture(2);
    fixture.cluster.addTopic('orders', 1);
  });
  afterEach(() => fixture.stop());

  const log = () => fixture.cluster.partition('orders');
  /** Puts each value in its own batch, so that several are in flight. */
  const oneByOne = { 'batch.size': 1 };

  /** Sends each value in its own request before the next value is added. */
  const sendApart = async (
    producer: Producer<string, string>,
    values: readonly string[],
  ): Promise<Promise<Receipt>[]> => {
    const sent: Promise<Receipt>[] = [];
    for (const value of values) {
      const { length } = fixture.cluster.attempts;
      sent.push(producer.send({ topic: 'orders', value }));
      await until(() => fixture.cluster.attempts.length > length);
    }
    return sent;
  };

  /** Applies the faults in order. Later attempts succeed. */
  const inTurn = (...faults: Fault[]) => {
    fixture.cluster.onProduce = ({ attempt }) => faults[attempt - 1] ?? 'store';
  };

  it('retries after retriable errors and stores the record once', async () => {
    inTurn('NOT_ENOUGH_REPLICAS', 'REQUEST_TIMED_OUT', 'LEADER_NOT_AVAILABLE', 'THROTTLING_QUOTA_EXCEEDED');
    const producer = fixture.producer();
    const receipt = await producer.send({ topic: 'orders', value: 'a' });
    expect(receipt.offset).to.equal(0);
    expect(fixture.cluster.attempts.length).to.equal(5);
    expect(log().values()).to.deep.equal(['a']);
  });

  it('recognizes a stored batch whose response was lost', async () => {
    inTurn('store-and-cut');
    const producer = fixture.producer();
    const receipt = await producer.send({ topic: 'orders', value: 'a' });
    expect(receipt).to.include({ offset: 0, duplicate: true });
    expect(log().values()).to.deep.equal(['a']);
    expect(producer.metrics).to.include({ duplicateBatches: 1, connectionsLost: 1 });
  });

  it('keeps the order if the connection breaks with five batches in flight', async () => {
    const producer = fixture.producer({ config: oneByOne });
    await producer.send({ topic: 'orders', value: 'first' });
    fixture.cluster.onProduce = ({ attempt }) => (attempt === 5 ? 'store-and-cut' : 'store');
    fixture.cluster.holdResponses = true;
    const sent = numbered(20).map((value) => producer.send({ topic: 'orders', value }));
    await until(() => producer.metrics.connectionsLost === 1);
    fixture.cluster.heldResponses.splice(0);
    fixture.cluster.holdResponses = false;
    const receipts = await Promise.all(sent);
    expect(log().values()).to.deep.equal(['first', ...numbered(20)]);
    expect(receipts.map(({ offset }) => offset)).to.deep.equal(Array.from({ length: 20 }, (_, at) => at + 1));
  });

  for (const [error, what] of [
    ['INVALID_RECORD', 'is permanently rejected'],
    ['MESSAGE_TOO_LARGE', 'is too large'],
  ] as const) {
    it(`stores earlier batches once if a later one ${what} and the connection breaks`, async () => {
      const producer = fixture.producer({ config: { 'linger.ms': 0 } });
      await producer.send({ topic: 'orders', value: 'first' });
      fixture.cluster.onProduce = ({ attempt }) =>
        attempt === 2 ? 'lose-answer' : attempt === 3 ? error : 'store';
      const before = producer.send({ topic: 'orders', value: 'before' });
      await until(() => fixture.cluster.attempts.length === 2);
      const rejected = ['x', 'y'].map((value) => producer.send({ topic: 'orders', value }));
      const outcomes = Promise.allSettled(rejected);
      await until(() => fixture.cluster.attempts.length === 3);
      await quiet();
      fixture.cluster.broker(1).sever();
      expect(await before).to.include({ offset: 1, duplicate: true });
      const stored = (await outcomes).every(({ status }) => status === 'fulfilled') ? ['x', 'y'] : [];
      expect(stored.length).to.equal(error === 'MESSAGE_TOO_LARGE' ? 2 : 0);
      await producer.send({ topic: 'orders', value: 'last' });
      expect(log().values()).to.deep.equal(['first', 'before', ...stored, 'last']);
    });
  }

  it('sends smaller requests after one exceeds the limit of the broker, and rejects only batches above it', async () => {
    fixture.cluster.addTopic('wide', 4);
    const producer = fixture.producer({ config: { 'linger.ms': 0 } });
    await producer.send({ topic: 'orders', value: 'first' });
    await producer.partitionsFor('wide');
    fixture.cluster.maxRequestBytes = 1_000;
    fixture.cluster.onProduce = ({ attempt }) => (attempt === 2 ? 'lose-answer' : 'store');
    const before = producer.send({ topic: 'orders', value: 'before' });
    await until(() => fixture.cluster.attempts.length === 2);
    const sent = [0, 1, 2, 3].map((partition) =>
      producer.send({ topic: 'wide', partition, value: 'x'.repeat(700) }),
    );
    const large = numbered(10, 'y'.repeat(190)).map((value) => producer.send({ topic: 'orders', value }));
    expect(await before).to.include({ offset: 1, duplicate: true });
    for (const receipt of await Promise.all(sent)) expect(receipt.offset).to.equal(0);
    await Promise.all(large);
    expect(log().values()).to.deep.equal(['first', 'before', ...numbered(10, 'y'.repeat(190))]);
    const alone = await rejection(producer.send({ topic: 'orders', value: 'z'.repeat(2_000) }));
    expect(alone.error).to.equal('MESSAGE_TOO_LARGE');
  });

  it('handles responses that arrive out of order', async () => {
    const producer = fixture.producer({ config: oneByOne });
    await producer.send({ topic: 'orders', value: 'first' });
    fixture.cluster.holdResponses = true;
    const sent = await sendApart(producer, numbered(4));
    await until(() => fixture.cluster.heldResponses.length === 4);
    fixture.cluster.releaseResponses([3, 1, 2, 0]);
    expect((await Promise.all(sent)).map(({ offset }) => offset)).to.deep.equal([1, 2, 3, 4]);
  });

  for (const [what, faults] of [
    ['has no response', ['lose-answer']],
    ['is refused again and again', ['store-and-cut', ...Array<Fault>(3).fill('REQUEST_TIMED_OUT')]],
  ] as const) {
    it(`keeps a batch that ${what} among the last five that the leader has stored`, async () => {
      const producer = fixture.producer({ config: oneByOne });
      await producer.send({ topic: 'orders', value: 'first' });
      const remaining: Fault[] = [...faults];
      fixture.cluster.onProduce = ({ producerEpoch, baseSequence }) => {
        if (producerEpoch !== 0 || baseSequence !== 1) return 'store';
        // A leader that has restarted from a snapshot knows nothing about batches before the last five.
        const isForgotten = log().endOffset - baseSequence > 5;
        return remaining.shift() ?? (isForgotten ? 'OUT_OF_ORDER_SEQUENCE_NUMBER' : 'store');
      };
      const [slow] = await sendApart(producer, ['slow']);
      const later = numbered(20).map((value) => producer.send({ topic: 'orders', value }));
      await later[3];
      await quiet();
      fixture.cluster.broker(1).sever();
      const [receipt] = await Promise.all([slow, ...later]);
      expect(log().values()).to.deep.equal(['first', 'slow', ...numbered(20)]);
      expect(receipt).to.include({ offset: 1, duplicate: true });
    });
  }

  it('retries later batches if an earlier one failed', async () => {
    const producer = fixture.producer({ config: oneByOne });
    await producer.send({ topic: 'orders', value: 'first' });
    fixture.cluster.holdResponses = true;
    fixture.cluster.onProduce = ({ attempt }) => (attempt === 2 ? 'NOT_ENOUGH_REPLICAS' : 'store');
    const sent = await sendApart(producer, numbered(4));
    await until(() => fixture.cluster.heldResponses.length === 4);
    fixture.cluster.holdResponses = false;
    // OUT_OF_ORDER_SEQUENCE_NUMBER for the later batches arrives before the error of the first.
    fixture.cluster.releaseResponses([2, 3, 1, 0]);
    await Promise.all(sent);
    expect(log().values()).to.deep.equal(['first', ...numbered(4)]);
    expect(producer.metrics.epochBumps).to.equal(0);
  });

  it('follows the new leader named by the old one', async () => {
    const producer = fixture.producer({ config: oneByOne });
    await producer.send({ topic: 'orders', value: 'first' });
    const requested = fixture.cluster.metadataRequests;
    log().electLeader(2);
    await Promise.all(numbered(10).map((value) => producer.send({ topic: 'orders', value })));
    expect(log().values()).to.deep.equal(['first', ...numbered(10)]);
    expect(fixture.cluster.attempts.at(-1)?.broker.id).to.equal(2);
    expect(fixture.cluster.metadataRequests).to.be.at.most(requested + 2);
  });

  it('keeps a new partition if a stale broker does not know it yet', async () => {
    const topic = fixture.cluster.topic('orders');
    topic.grow(3);
    const producer = fixture.producer({ config: { 'metadata.max.age.ms': 20_000 } });
    await producer.send({ topic: 'orders', partition: 2, value: 'a' });
    const added = topic.partitions.splice(1);
    const requested = fixture.cluster.metadataRequests;
    fixture.clock.advance(20_001);
    await until(() => fixture.cluster.metadataRequests > requested);
    await quiet();
    topic.partitions.push(...added);
    expect(await producer.partitionsFor('orders')).to.have.length(3);
    expect((await producer.send({ topic: 'orders', partition: 2, value: 'b' })).offset).to.equal(1);
  });

  it('keeps the order in a recreated topic', async () => {
    const producer = fixture.producer({ config: { ...oneByOne, 'metadata.max.age.ms': 20_000 } });
    await producer.send({ topic: 'orders', value: 'first' });
    fixture.cluster.remakeTopic('orders');
    const requested = fixture.cluster.metadataRequests;
    fixture.clock.advance(20_001);
    await until(() => fixture.cluster.metadataRequests > requested);
    await quiet();
    // The leader does not know about its election when the first batch arrives, but would when the second one
    // does.
    fixture.cluster.onProduce = ({ attempt }) => (attempt === 2 ? 'UNKNOWN_TOPIC_ID' : 'store');
    fixture.cluster.holdResponses = true;
    const sent = [producer.send({ topic: 'orders', value: 'a' })];
    await until(() => fixture.cluster.heldResponses.length === 1);
    sent.push(producer.send({ topic: 'orders', value: 'b' }));
    await quiet();
    fixture.cluster.holdResponses = false;
    fixture.cluster.releaseResponses();
    await Promise.all(sent);
    expect(log().values()).to.deep.equal(['a', 'b']);
  });

  it('finds the new leader through metadata if no broker names it', async () => {
    fixture.cluster.hintLeaders = false;
    const producer = fixture.producer();
    await producer.send({ topic: 'orders', value: 'a' });
    log().electLeader(2);
    const receipt = await producer.send({ topic: 'orders', value: 'b' });
    expect(receipt).to.include({ offset: 1, leaderEpoch: 1 });
  });

  it('limits metadata requests while a partition has no leader', async () => {
    log().electLeader(-1);
    const producer = fixture.producer();
    await producer.partitionsFor('orders');
    fixture.clock.hurryMs = 10;
    const sent = producer.send({ topic: 'orders', value: 'a' });
    await quiet(300);
    expect(fixture.cluster.metadataRequests).to.be.at.most(4);
    log().electLeader(2);
    for (let step = 0; step < 20; step++) {
      fixture.clock.advance(100);
      await quiet(5);
    }
    expect((await sent).leaderEpoch).to.equal(2);
  });

  it('sends nothing to the new leader until the old one has responded or is gone', async () => {
    const producer = fixture.producer({ config: { ...oneByOne, 'metadata.max.age.ms': 20_000 } });
    await producer.send({ topic: 'orders', value: 'first' });
    fixture.cluster.holdResponses = true;
    const early = await sendApart(producer, numbered(3, 'early'));
    await until(() => fixture.cluster.heldResponses.length === 3);
    fixture.clock.hurryMs = 0;
    log().electLeader(2);
    const requested = fixture.cluster.metadataRequests;
    fixture.clock.advance(20_001);
    await until(() => fixture.cluster.metadataRequests > requested);
    await quiet();
    const late = producer.send({ topic: 'orders', value: 'late' });
    await quiet();
    expect(fixture.cluster.attempts.map(({ broker }) => broker.id)).to.deep.equal([1, 1, 1, 1]);
    fixture.cluster.holdResponses = false;
    fixture.cluster.releaseResponses();
    await Promise.all([...early, late]);
    expect(log().values()).to.deep.equal(['first', ...numbered(3, 'early'), 'late']);
  });

  it('closes a connection without a response after request.timeout.ms, and retries', async () => {
    inTurn('lose-answer');
    const producer = fixture.producer();
    const sent = producer.send({ topic: 'orders', value: 'a' });
    await until(() => log().endOffset === 1);
    await quiet();
    fixture.clock.advance(30_001);
    expect(await sent).to.include({ offset: 0, duplicate: true });
    expect(producer.metrics.connectionsLost).to.equal(1);
  });

  it('bumps the epoch if the leader has lost the producer state (KIP-360)', async () => {
    const producer = fixture.producer({ config: oneByOne });
    await Promise.all(numbered(3).map((value) => producer.send({ topic: 'orders', value })));
    fixture.cluster.onProduce = ({ producerEpoch }) =>
      producerEpoch === 0 ? 'UNKNOWN_PRODUCER_ID' : 'store';
    await Promise.all(numbered(5, 'w').map((value) => producer.send({ topic: 'orders', value })));
    expect(log().values()).to.deep.equal([...numbered(3), ...numbered(5, 'w')]);
    expect(producer.metrics.epochBumps).to.equal(1);
    const { attempts } = fixture.cluster;
    expect(new Set(attempts.map(({ producerId }) => producerId)).size).to.equal(1);
    expect(attempts.at(-1)).to.include({ producerEpoch: 1, baseSequence: 4 });
  });

  it('bumps the epoch if the leader reports a permanent gap', async () => {
    const producer = fixture.producer();
    await producer.send({ topic: 'orders', value: 'a' });
    // As after an unclean election, the new leader lacks acknowledged records.
    for (const state of log().producers.values()) state.nextSequence = 0;
    for (const state of log().producers.values()) state.recent.length = 0;
    await producer.send({ topic: 'orders', value: 'b' });
    expect(fixture.cluster.attempts.at(-1)).to.include({ producerEpoch: 1, baseSequence: 0 });
  });

  it('gets a new producer ID if its own is fenced', async () => {
    const producer = fixture.producer();
    await producer.send({ topic: 'orders', value: 'a' });
    for (const state of log().producers.values()) state.epoch = 5;
    expect(await producer.send({ topic: 'orders', value: 'b' })).to.include({ offset: 1 });
    const ids = fixture.cluster.attempts.map(({ producerId }) => producerId);
    expect(ids).to.deep.equal([1000, 1000, 1001]);
  });

  it('retries until it gets a producer ID', async () => {
    let rejections = 3;
    fixture.cluster.onInitProducerId = () => (rejections-- > 0 ? 'NOT_CONTROLLER' : undefined);
    const producer = fixture.producer();
    expect((await producer.send({ topic: 'orders', value: 'a' })).offset).to.equal(0);
  });

  it('fails waiting records immediately without permission for a producer ID, and retries for later ones', async () => {
    fixture.cluster.addTopic('bills', 1);
    let requests = 0;
    fixture.cluster.onInitProducerId = () => {
      requests += 1;
      return 'CLUSTER_AUTHORIZATION_FAILED';
    };
    const producer = fixture.producer({ config: oneByOne });
    const startedMs = fixture.clock.monotonicMs();
    const sent = ['orders', 'orders', 'bills'].map((topic) =>
      rejection(producer.send({ topic, value: 'a' })),
    );
    const [first, , last] = await Promise.all(sent);
    expect(first).to.include({ error: 'TOPIC_AUTHORIZATION_FAILED' });
    expect(first!.message).to.contain('cannot write to topic orders: ');
    expect(last!.message).to.contain('cannot write to topic bills: ');
    await producer.flush();
    expect(fixture.clock.monotonicMs() - startedMs).to.be.lessThan(1_000);
    expect(producer.metrics).to.include({ recordsFailed: 3, bufferedBytes: 0 });
    await quiet();
    expect(requests).to.be.at.most(3);
    fixture.cluster.onInitProducerId = () => undefined;
    expect((await producer.send({ topic: 'orders', value: 'b' })).offset).to.equal(0);
  });

  it('does not report a rejection on close while the retry may be stored', async () => {
    inTurn('NOT_ENOUGH_REPLICAS', 'lose-answer');
    const producer = fixture.producer();
    const sent = rejection(producer.send({ topic: 'orders', value: 'a' }));
    await until(() => log().endOffset === 1);
    const { firstError } = await producer.close({ timeoutMs: 0 });
    for (const error of [await sent, firstError]) expect(error).to.include({ error: 'REQUEST_TIMED_OUT' });
  });

  it('ends a flush when it is closed with a timeout', async () => {
    fixture.cluster.onProduce = () => 'NOT_ENOUGH_REPLICAS';
    const producer = fixture.producer({
      config: {
        'buffer.memory': 16_384,
        'batch.size': 16_384,
        'max.block.ms': 2 ** 31,
        'delivery.timeout.ms': 2 ** 31 - 1,
      },
    });
    await producer.partitionsFor('orders');
    // The first record fills the memory, and the second one waits for it.
    const sent = numbered(2, 'x'.repeat(10_000)).map((value) =>
      rejection(producer.send({ topic: 'orders', value })),
    );
    const flushed = producer.flush();
    await until(() => fixture.cluster.attempts.length > 0);
    const closed = producer.close({ timeoutMs: 0 });
    await quiet();
    fixture.clock.advance(1);
    expect(await closed).to.include({ unsentRecords: 2 });
    await Promise.all([flushed, ...sent]);
  });

  it('gets a producer ID from another broker if one has lost its registration', async () => {
    let rejections = 2;
    fixture.cluster.onInitProducerId = () => (rejections-- > 0 ? 'STALE_BROKER_EPOCH' : undefined);
    const producer = fixture.producer();
    expect((await producer.send({ topic: 'orders', value: 'a' })).offset).to.equal(0);
  });

  it('fails the records of a rejected batch, and continues with the next', async () => {
    const producer = fixture.producer({ config: oneByOne });
    await producer.send({ topic: 'orders', value: 'first' });
    fixture.cluster.onProduce = ({ bytes }) =>
      Buffer.from(bytes).includes('bad') ? 'INVALID_RECORD' : 'store';
    const rejected = rejection(producer.send({ topic: 'orders', value: 'bad' }));
    const others = numbered(4).map((value) => producer.send({ topic: 'orders', value }));
    expect((await rejected).error).to.equal('INVALID_RECORD');
    await Promise.all(others);
    expect(log().values()).to.deep.equal(['first', ...numbered(4)]);
    expect(producer.metrics.recordsFailed).to.equal(1);
  });

  it('combines waiting batches into one request, with an offset for each', async () => {
    const producer = fixture.producer({ config: oneByOne });
    await producer.send({ topic: 'orders', value: 'first' });
    const { requestsSent } = producer.metrics;
    const receipts = await Promise.all(
      numbered(10).map((value) => producer.send({ topic: 'orders', value })),
    );
    expect(receipts.map(({ offset }) => offset)).to.deep.equal(Array.from({ length: 10 }, (_, at) => at + 1));
    // Up to five batches may be in flight, because leaders remember the last five.
    expect(producer.metrics.requestsSent - requestsSent).to.equal(2);
  });

  it('splits a batch that is too large for the broker, and keeps the order', async () => {
    fixture.cluster.onProduce = ({ recordCount }) => (recordCount > 3 ? 'MESSAGE_TOO_LARGE' : 'store');
    const producer = fixture.producer({ config: { 'batch.size': 300, 'compression.type': 'gzip' } });
    await producer.partitionsFor('orders');
    const sent = numbered(40).map((value) =>
      producer.send({ topic: 'orders', value, headers: { h: value } }),
    );
    await producer.flush();
    const receipts = await Promise.all(sent);
    expect(log().values()).to.deep.equal(numbered(40));
    expect(receipts.map(({ offset }) => offset)).to.deep.equal(Array.from({ length: 40 }, (_, at) => at));
    expect(producer.metrics.batchesSplit).to.be.above(1);
    expect(producer.metrics.bufferedBytes).to.equal(0);
  });

  it('fails a single record that is too large for the broker', async () => {
    fixture.cluster.onProduce = () => 'MESSAGE_TOO_LARGE';
    const producer = fixture.producer();
    const error = await rejection(producer.send({ topic: 'orders', value: 'x'.repeat(5000) }));
    expect(error.error).to.equal('MESSAGE_TOO_LARGE');
  });

  it('fails after delivery.timeout.ms with the last error', async () => {
    fixture.cluster.onProduce = () => 'NOT_ENOUGH_REPLICAS';
    const producer = fixture.producer({ config: { 'delivery.timeout.ms': 40_000 } });
    const error = await rejection(producer.send({ topic: 'orders', value: 'a' }));
    // Either the late attempt or the timer may detect the timeout first.
    expect(error.message).to.match(/NOT_ENOUGH_REPLICAS/);
    expect(fixture.cluster.attempts.length).to.be.within(30, 60);
  });

  it('reports NOT_ENOUGH_REPLICAS if a refused record expires between two attempts', async () => {
    fixture.cluster.onProduce = () => 'NOT_ENOUGH_REPLICAS';
    const backoff = { 'retry.backoff.ms': 100_000, 'retry.backoff.max.ms': 100_000 };
    const producer = fixture.producer({ config: { ...backoff, 'delivery.timeout.ms': 40_000 } });
    const refused = rejection(producer.send({ topic: 'orders', value: 'a' }));
    await until(() => fixture.cluster.attempts.length === 1 && producer.metrics.requestsInFlight === 0);
    fixture.clock.advance(40_001);
    expect((await refused).error).to.equal('NOT_ENOUGH_REPLICAS');
  });

  it('fails refused records after not.enough.replicas.timeout.ms, and stores later ones', async () => {
    fixture.cluster.onProduce = ({ attempt }) => (attempt === 1 ? 'store' : 'NOT_ENOUGH_REPLICAS');
    const producer = fixture.producer({ config: { ...oneByOne, 'not.enough.replicas.timeout.ms': 2000 } });
    await producer.send({ topic: 'orders', value: 'before' });
    const errors = await Promise.all(
      numbered(3).map((value) => rejection(producer.send({ topic: 'orders', value }))),
    );
    expect(errors.map(({ error }) => error)).to.deep.equal(errors.map(() => 'NOT_ENOUGH_REPLICAS'));
    expect(fixture.cluster.attempts.length).to.be.within(5, 40);
    fixture.cluster.onProduce = () => 'store';
    await producer.send({ topic: 'orders', value: 'after' });
    expect(log().values()).to.deep.equal(['before', 'after']);
  });

  for (const refusal of ['INVALID_RECORD', 'TOPIC_AUTHORIZATION_FAILED'] as const) {
    it(`reports ${refusal} only if no earlier attempt may have stored the record`, async () => {
      inTurn('store-and-cut', refusal, 'NOT_ENOUGH_REPLICAS', refusal);
      const producer = fixture.producer();
      const stored = await rejection(producer.send({ topic: 'orders', value: 'a' }));
      expect(stored.message)
        .to.match(/^REQUEST_TIMED_OUT.*may have been stored/)
        .and.contain(refusal);
      expect((await rejection(producer.send({ topic: 'orders', value: 'b' }))).error).to.equal(refusal);
      expect(log().values()).to.deep.equal(['a']);
    });
  }

  for (const refusal of ['NOT_ENOUGH_REPLICAS', 'THROTTLING_QUOTA_EXCEEDED', 'UNKNOWN_TOPIC_ID'] as const) {
    it(`does not report ${refusal} for a record that an earlier attempt has stored`, async () => {
      inTurn('store-and-cut', refusal, refusal);
      const producer = fixture.producer({ config: { retries: 2, 'not.enough.replicas.timeout.ms': 0 } });
      const error = await rejection(producer.send({ topic: 'orders', value: 'a' }));
      expect(error.message)
        .to.match(/^REQUEST_TIMED_OUT.*may have been stored/)
        .and.contain(refusal);
      expect(fixture.cluster.attempts.length).to.equal(3);
      expect(log().values()).to.deep.equal(['a']);
    });
  }

  it('reports an unknown outcome if the stream ends with RESOURCE_EXHAUSTED', async () => {
    inTurn('store-and-cut');
    fixture.cluster.cutStatus = 8;
    const producer = fixture.producer({ config: { retries: 0, 'enable.idempotence': false } });
    const { error } = await rejection(producer.send({ topic: 'orders', value: 'a' }));
    expect([error, log().values()]).to.deep.equal(['NETWORK_EXCEPTION', ['a']]);
  });

  it('fails an expired batch in flight, and sends the next one with a new epoch', async () => {
    inTurn('store', 'lose-request');
    const config = { 'delivery.timeout.ms': 10_000, 'request.timeout.ms': 9000 };
    const producer = fixture.producer({ config: { ...config, 'linger.ms': 0 } });
    await producer.send({ topic: 'orders', value: 'first' });
    const lost = rejection(producer.send({ topic: 'orders', value: 'lost' }));
    await until(() => fixture.cluster.attempts.length === 2);
    await quiet();
    fixture.cluster.onProduce = () => 'lose-request';
    fixture.clock.advance(9001);
    await until(() => fixture.cluster.attempts.length === 3);
    fixture.clock.advance(1001);
    expect((await lost).message).to.match(/REQUEST_TIMED_OUT.*delivery\.timeout\.ms.*did not respond/);
    fixture.cluster.onProduce = () => 'store';
    const next = producer.send({ topic: 'orders', value: 'next' });
    await quiet();
    fixture.clock.advance(9001);
    expect((await next).offset).to.equal(1);
    expect(log().values()).to.deep.equal(['first', 'next']);
    expect(fixture.cluster.attempts.at(-1)).to.include({ producerEpoch: 1, baseSequence: 0 });
  });

  it('stores the batches behind an expired one exactly once', async () => {
    const producer = fixture.producer({ config: { ...oneByOne, 'linger.ms': 0 } });
    await producer.send({ topic: 'orders', value: 'first' });
    // The leader appends the batch, but cannot confirm that it was replicated. No responses arrive for more
    // than two minutes.
    fixture.cluster.onProduce = () => 'lose-answer';
    const early = rejection(producer.send({ topic: 'orders', value: 'early' }));
    await until(() => log().endOffset === 2);
    fixture.clock.advance(20_000);
    const late = producer.send({ topic: 'orders', value: 'late' });
    await until(() => log().endOffset === 3);
    for (let step = 0; step < 30 && producer.metrics.recordsFailed === 0; step++) {
      fixture.clock.advance(5_000);
      await quiet(10);
    }
    expect((await early).message).to.match(/delivery\.timeout\.ms/);
    fixture.cluster.onProduce = () => 'store';
    fixture.cluster.broker(1).sever();
    expect(await late).to.include({ offset: 2, duplicate: true });
    expect(log().values()).to.deep.equal(['first', 'early', 'late']);
    await producer.send({ topic: 'orders', value: 'next' });
    expect(log().values()).to.deep.equal(['first', 'early', 'late', 'next']);
    expect(producer.metrics.epochBumps).to.equal(0);
  });

  it('applies delivery.timeout.ms to a batch that lingers while a later one is sent', async () => {
    fixture.cluster.addTopic('wide', 2);
    fixture.cluster.onProduce = () => 'lose-request';
    const config = { 'linger.ms': 20_000, 'request.timeout.ms': 90_000, 'delivery.timeout.ms': 110_000 };
    const producer = fixture.producer({ config });
    await producer.partitionsFor('wide');
    let isSettled = false;
    const lingers = rejection(producer.send({ topic: 'wide', partition: 0, value: 'a' }));
    void lingers.then(() => (isSettled = true));
    fixture.clock.advance(15_000);
    // The record fills a batch, so it is sent at once.
    void rejection(producer.send({ topic: 'wide', partition: 1, value: 'x'.repeat(20_000) }));
    await until(() => fixture.cluster.attempts.length === 1);
    fixture.clock.advance(94_999);
    await quiet();
    expect(isSettled).to.equal(false);
    fixture.clock.advance(2);
    expect((await lingers).message).to.match(/delivery\.timeout\.ms/);
  });

  it('expires a batch once even if its deadline is rounded down', async () => {
    fixture.cluster.addTopic('leaderless').partitions[0]!.electLeader(-1);
    const producer = fixture.producer({ config: { 'delivery.timeout.ms': 100_000 } });
    await producer.partitionsFor('leaderless');
    // The deadline is above 2^20 ms, where doubles have one bit less for the fraction.
    fixture.clock.advance(2 ** -33);
    const createdMs = fixture.clock.monotonicMs();
    expect(createdMs + 100_000 - 100_000).to.be.below(createdMs);
    const late = rejection(producer.send({ topic: 'leaderless', value: 'a' }));
    await quiet();
    const setTimer = fixture.clock.setTimer.bind(fixture.clock);
    let timers = 0;
    fixture.clock.setTimer = (delayMs, callback) => {
      if (++timers > 10_000) throw new Error('the producer keeps setting timers');
      return setTimer(delayMs, callback);
    };
    fixture.clock.advance(100_000);
    expect((await late).message).to.match(/delivery\.timeout\.ms/);
  });

  it('does not report an old, recovered producer ID error on a timeout', async () => {
    let rejections = 1;
    fixture.cluster.onInitProducerId = () => (rejections-- > 0 ? 'NOT_CONTROLLER' : undefined);
    const producer = fixture.producer({ config: { 'delivery.timeout.ms': 40_000 } });
    await producer.send({ topic: 'orders', value: 'a' });
    fixture.cluster.addTopic('leaderless').partitions[0]!.electLeader(-1);
    await producer.partitionsFor('leaderless');
    const late = rejection(producer.send({ topic: 'leaderless', value: 'b' }));
    await quiet();
    fixture.clock.advance(40_001);
    expect((await late).message)
      .to.match(/delivery\.timeout\.ms/)
      .and.not.match(/NOT_CONTROLLER/);
  });

  it('fails after `retries` retries', async () => {
    fixture.cluster.onProduce = () => 'NOT_ENOUGH_REPLICAS';
    const producer = fixture.producer({ config: { retries: 2 } });
    expect((await rejection(producer.send({ topic: 'orders', value: 'a' }))).error).to.equal(
      'NOT_ENOUGH_REPLICAS',
    );
    expect(fixture.cluster.attempts.length).to.equal(3);
  });

  it('keeps the order without idempotence if only one request is in flight', async () => {
    let turn = 0;
    fixture.cluster.onProduce = () => (++turn % 3 === 0 ? 'NOT_ENOUGH_REPLICAS' : 'store');
    const config = { ...oneByOne, acks: 1, 'max.in.flight.requests.per.connection': 1 } as const;
    const producer = fixture.producer({ config });
    await Promise.all(numbered(30).map((value) => producer.send({ topic: 'orders', value })));
    expect(log().values()).to.deep.equal(numbered(30));
  });

  it('connects if one of the bootstrap brokers is down', async () => {
    fixture.cluster.broker(1).stop();
    log().electLeader(2);
    const producer = fixture.producer();
    expect((await producer.send({ topic: 'orders', value: 'a' })).offset).to.equal(0);
  });

  it('explains how to create a missing topic after max.block.ms', async () => {
    const config = { 'max.block.ms': 5000, 'unknown.topic.timeout.ms': -1 };
    const producer = fixture.producer({ config });
    const rejected = rejection(producer.send({ topic: 'missing', value: 'a' }));
    await until(() => fixture.cluster.metadataRequests > 2);
    fixture.clock.advance(5001);
    expect((await rejected).message).to.match(
      /UNKNOWN_TOPIC_OR_PARTITION.*"missing" does not exist \(waited 5000 ms\).*tidemark topic create missing/,
    );
  });

  it('sends waiting records once their topic exists', async () => {
    const producer = fixture.producer();
    const sent = producer.send({ topic: 'soon', value: 'a' });
    await until(() => fixture.cluster.metadataRequests > 2);
    fixture.cluster.addTopic('soon', 2);
    expect((await sent).offset).to.equal(0);
  });

  const fault = fc.oneof(
    { weight: 12, arbitrary: fc.constant<Fault>('store') },
    { weight: 1, arbitrary: fc.constantFrom<Fault>('cut', 'store-and-cut') },
    {
      weight: 1,
      arbitrary: fc.constantFrom<Fault>(
        'NOT_ENOUGH_REPLICAS',
        'LEADER_NOT_AVAILABLE',
        'NOT_LEADER_OR_FOLLOWER',
      ),
    },
  );

  itRepeatedly(
    'stores every record exactly once and in order under random faults and elections',
    40,
    async (numRuns) => {
      await fc.assert(
        fc.asyncProperty(
          fc.array(fault, { maxLength: 60 }),
          fc.array(fc.integer({ min: 1, max: 40 }), { maxLength: 4 }),
          async (faults, elections) => {
            const run = await startFixture(2);
            try {
              run.cluster.addTopic('orders', 2);
              const partitions = run.cluster.topics.get('orders')!.partitions;
              run.cluster.onProduce = ({ attempt, partition }) => {
                if (elections.includes(attempt)) {
                  const elected = partitions[partition]!;
                  elected.electLeader(3 - elected.leaderId);
                  run.cluster.announce();
                }
                return faults[attempt - 1] ?? 'store';
              };
              const producer = run.producer({ config: { 'batch.size': 120 } });
              const sent = numbered(60).map((value, index) =>
                producer.send({ topic: 'orders', partition: index % 2, value }),
              );
              const receipts: Receipt[] = await Promise.all(sent);
              for (const [partition, { values }] of [0, 1].map(
                (at) => [at, { values: partitions[at]!.values() }] as const,
              )) {
                const expected = numbered(60).filter((_, index) => index % 2 === partition);
                expect(values).to.deep.equal(expected);
                const offsets = receipts
                  .filter((receipt) => receipt.partition === partition)
                  .map(({ offset }) => offset);
                expect(offsets).to.deep.equal(expected.map((_, at) => at));
              }
            } finally {
              await run.stop();
            }
          },
        ),
        { numRuns },
      );
    },
  );
});
