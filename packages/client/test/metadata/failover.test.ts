// How quickly clients switch to a new leader. The test controls time, so any time that passes after the
// leader is known is unnecessary delay.
import { expect } from 'chai';
import type { Producer, Receipt } from '@tidemark/client';
import type { FakePartition } from '../fakes/fake-cluster.ts';
import { quiet, until } from '../fakes/test-clock.ts';
import { numbered, startFixture, type Fixture } from '../fixture.ts';

const config = { 'linger.ms': 0, 'batch.size': 1 };

describe('client failover', () => {
  let fixture: Fixture;
  let log: FakePartition;
  beforeEach(async () => {
    fixture = await startFixture(2);
    log = fixture.cluster.addTopic('orders', 1).partitions[0]!;
  });
  afterEach(() => fixture.stop());

  const isWatched = (): boolean => fixture.cluster.broker(2).watches.size > 0;
  const started = async (): Promise<Producer<string, string>> => {
    const producer = fixture.producer({ config });
    await producer.send({ topic: 'orders', value: 'first' });
    return producer;
  };
  const send = (producer: Producer<string, string>, value = 'a'): Promise<Receipt> =>
    producer.send({ topic: 'orders', value });
  /** Stops time. A backoff that is not ended by an event lasts forever. */
  const stopTime = async (): Promise<number> => {
    fixture.clock.hurryMs = 0;
    await quiet();
    return fixture.clock.monotonicMs();
  };

  /**
   * Broker 1 has rejected the batch many times, the client watches for a new leader, and time has stopped.
   */
  const attemptInVain = async (
    producer: Producer<string, string>,
  ): Promise<{ readonly sent: Promise<Receipt>; readonly stoppedMs: number }> => {
    fixture.cluster.onProduce = ({ broker }) => (broker.id === 1 ? 'LEADER_NOT_AVAILABLE' : 'store');
    const sent = send(producer);
    await until(() => fixture.cluster.attempts.length > 8);
    const stoppedMs = await stopTime();
    await until(() => fixture.cluster.brokers.some(({ watches }) => watches.size > 0));
    await quiet();
    return { sent, stoppedMs };
  };

  it('sends to the new leader immediately, even after many failed attempts', async () => {
    const producer = await started();
    const { sent, stoppedMs } = await attemptInVain(producer);
    const tries = fixture.cluster.attempts.length;
    log.electLeader(2);
    fixture.cluster.announce();
    expect(await sent).to.include({ offset: 1, leaderEpoch: 1 });
    expect(fixture.cluster.attempts.length - tries).to.equal(1);
    expect(fixture.clock.monotonicMs() - stoppedMs).to.equal(0);
  });

  it('sends to the new leader immediately if the old one is down', async () => {
    const producer = await started();
    fixture.cluster.broker(1).stop();
    await until(() => producer.metrics.connectionsLost > 0);
    const sent = numbered(5).map((value) => send(producer, value));
    await until(() => producer.metrics.connectionsLost > 4 && isWatched());
    const stoppedMs = await stopTime();
    log.electLeader(2);
    fixture.cluster.announce();
    await Promise.all(sent);
    expect(fixture.clock.monotonicMs() - stoppedMs).to.equal(0);
    expect(log.values()).to.deep.equal(['first', ...numbered(5)]);
  });

  it('sends immediately if the leader returns with the same ID', async () => {
    const producer = await started();
    fixture.cluster.onProduce = () => 'cut';
    const sent = send(producer);
    await until(() => producer.metrics.connectionsLost > 6);
    const stoppedMs = await stopTime();
    await until(() => fixture.cluster.brokers.some(({ watches }) => watches.size > 0));
    await quiet();
    fixture.cluster.onProduce = () => 'store';
    log.electLeader(1);
    fixture.cluster.announce();
    expect((await sent).leaderEpoch).to.equal(1);
    expect(fixture.clock.monotonicMs() - stoppedMs).to.equal(0);
  });

  it('backs off briefly if the new leader does not know about its election yet', async () => {
    const producer = await started();
    const { sent, stoppedMs } = await attemptInVain(producer);
    fixture.cluster.onProduce = () => 'UNKNOWN_LEADER_EPOCH';
    const tries = fixture.cluster.attempts.length;
    log.electLeader(2);
    fixture.cluster.announce();
    await until(() => fixture.cluster.attempts.length > tries);
    await quiet();
    fixture.cluster.onProduce = () => 'store';
    // The first backoff (retry.backoff.ms of 100 ms plus 20 %), not the one after ten failures.
    fixture.clock.advance(120);
    expect((await sent).leaderEpoch).to.equal(1);
    expect(fixture.clock.monotonicMs() - stoppedMs).to.equal(120);
  });

  it('does not confuse the leader of a deleted topic with that of its successor', async () => {
    const producer = await started();
    fixture.cluster.holdResponses = true;
    for (const leaderId of [2, 1, 2]) log.electLeader(leaderId);
    const sent = send(producer);
    await until(() => fixture.cluster.heldResponses.length === 1);
    fixture.cluster.holdResponses = false;
    // The response names broker 2 and its third epoch, and arrives after the client has learned about the new
    // topic.
    const remade = fixture.cluster.remakeTopic('orders').partitions[0]!;
    fixture.clock.advance(1_500);
    await until(() => fixture.cluster.brokers.some(({ watches }) => watches.size > 0));
    fixture.cluster.announce();
    await quiet();
    fixture.cluster.releaseResponses();
    expect(await sent).to.include({ offset: 0, leaderEpoch: 0 });
    expect(remade.values()).to.deep.equal(['a']);
  });

  it('finds the leader within 1.25 s if metadata cannot be watched', async () => {
    fixture.cluster.watchable = false;
    const producer = await started();
    fixture.cluster.hintLeaders = false;
    fixture.cluster.broker(1).stop();
    const sent = send(producer);
    await until(() => producer.metrics.connectionsLost > 6);
    const electedMs = await stopTime();
    log.electLeader(2);
    const settled: Receipt[] = [];
    void sent.then((receipt) => settled.push(receipt));
    for (let step = 0; step < 130 && settled.length === 0; step++) {
      fixture.clock.advance(10);
      await quiet(6);
    }
    expect((await sent).leaderEpoch).to.equal(1);
    expect(fixture.clock.monotonicMs() - electedMs).to.be.at.most(1_250);
  });

  it('leaves an unresponsive leader as soon as a new one is known, without duplicates', async () => {
    const producer = await started();
    await stopTime();
    fixture.cluster.onProduce = ({ broker }) => (broker.id === 1 ? 'lose-answer' : 'store');
    const sent = numbered(3).map((value) => send(producer, value));
    await until(() => log.endOffset === 4);
    await quiet();
    // Without news, the client queries other brokers once a response is late, and starts to watch.
    fixture.clock.advance(1_500);
    await until(() => fixture.cluster.brokers.some(({ watches }) => watches.size > 0));
    await quiet();
    log.electLeader(2);
    fixture.cluster.announce();
    await quiet();
    const knownMs = fixture.clock.monotonicMs();
    expect(fixture.cluster.attempts.map(({ broker }) => broker.id)).to.not.include(2);
    fixture.clock.advance(100);
    const receipts = await Promise.all(sent);
    expect(receipts.map(({ offset, duplicate }) => [offset, duplicate])).to.deep.equal([
      [1, true],
      [2, true],
      [3, true],
    ]);
    expect(fixture.clock.monotonicMs() - knownMs).to.equal(100);
    expect(log.values()).to.deep.equal(['first', ...numbered(3)]);
  });

  it('gives a responsive former leader 500 ms to respond to pending requests', async () => {
    const other = fixture.cluster.addTopic('payments', 1).partitions[0]!;
    const producer = await started();
    await producer.send({ topic: 'payments', value: 'first' });
    await stopTime();
    fixture.cluster.onProduce = ({ broker, topic }) =>
      broker.id === 2 ? 'store' : topic === 'payments' ? 'LEADER_NOT_AVAILABLE' : 'lose-request';
    const doubtful = producer.send({ topic: 'payments', value: 'p' });
    await until(() => fixture.cluster.brokers.some(({ watches }) => watches.size > 0));
    const sent = send(producer);
    await until(() => fixture.cluster.attempts.at(-1)?.topic === 'orders');
    log.electLeader(2);
    other.electLeader(2);
    fixture.cluster.announce();
    await doubtful;
    fixture.clock.advance(499);
    await quiet();
    expect(log.endOffset).to.equal(1);
    fixture.clock.advance(1);
    expect(await sent).to.include({ offset: 1, leaderEpoch: 1 });
  });

  it('requests metadata from another broker if the first one does not respond', async () => {
    fixture.cluster.broker(1).isFrozen = true;
    log.electLeader(2);
    const producer = fixture.producer({ config });
    const sent = send(producer);
    await quiet();
    fixture.clock.advance(1_500);
    expect(await sent).to.include({ offset: 0, leaderEpoch: 1 });
  });

  it('switches a consumer away from an unresponsive leader after 2 s', async () => {
    const consumer = fixture.consumer();
    consumer.assign([{ topic: 'orders', partition: 0, position: 'start' }]);
    await until(() => fixture.cluster.broker(1).fetchStreams.size > 0);
    const stoppedMs = await stopTime();
    fixture.cluster.broker(1).isFrozen = true;
    fixture.clock.advance(1_500);
    await until(() => fixture.cluster.broker(1).probes === 1);
    expect(isWatched()).to.equal(false);
    fixture.clock.advance(500);
    await until(isWatched);
    await quiet();
    expect(fixture.cluster.broker(1).watches.size, 'does not watch the unresponsive broker').to.equal(0);
    log.electLeader(2);
    fixture.cluster.announce();
    await until(() => fixture.cluster.broker(2).fetchStreams.size > 0);
    expect(fixture.clock.monotonicMs() - stoppedMs).to.equal(2_000);
  });

  it('keeps an idle consumer on its leader as long as it responds to probes', async () => {
    const consumer = fixture.consumer();
    consumer.assign([{ topic: 'orders', partition: 0, position: 'start' }]);
    await until(() => fixture.cluster.broker(1).fetchStreams.size > 0);
    await stopTime();
    const { metadataRequests } = fixture.cluster;
    for (let step = 0; step < 15; step++) {
      fixture.clock.advance(500);
      await quiet();
    }
    expect(fixture.cluster.broker(1).probes).to.equal(5);
    expect(fixture.cluster.metadataRequests).to.equal(metadataRequests);
    expect(isWatched()).to.equal(false);
    expect(consumer.metrics.connectionsLost).to.equal(0);
  });

  it('queries other brokers if the watched one does not learn about a leader', async () => {
    const producer = await started();
    const { sent } = await attemptInVain(producer);
    // The watched broker is cut off from the controllers, but the others are not.
    log.electLeader(2);
    fixture.cluster.hintLeaders = false;
    fixture.clock.advance(1_500);
    expect((await sent).leaderEpoch).to.equal(1);
  });

  it('stops watching metadata 10 s after the leaders are known', async () => {
    const producer = await started();
    await quiet();
    const watches = () => fixture.cluster.brokers.reduce((sum, broker) => sum + broker.watches.size, 0);
    expect(watches()).to.equal(0);
    await stopTime();
    log.electLeader(2);
    await send(producer);
    await until(() => watches() === 1);
    fixture.clock.advance(10_001);
    await until(() => watches() === 0);
  });

  it('ends the backoff of requests to leaders', async () => {
    log.electLeader(-1);
    const consumer = fixture.consumer();
    const requested = consumer.endOffsets([{ topic: 'orders', partition: 0 }]);
    await until(() => fixture.cluster.brokers.some(({ watches }) => watches.size > 0));
    const stoppedMs = await stopTime();
    log.electLeader(2);
    fixture.cluster.announce();
    expect(await requested).to.have.length(1);
    expect(fixture.clock.monotonicMs() - stoppedMs).to.equal(0);
  });

  it('ends the wait for an unresponsive leader', async () => {
    const consumer = fixture.consumer();
    const at = { topic: 'orders', partition: 0 };
    expect(await consumer.endOffsets([at])).to.have.length(1);
    const stoppedMs = await stopTime();
    fixture.cluster.broker(1).isFrozen = true;
    const requested = consumer.endOffsets([at]);
    await quiet();
    fixture.clock.advance(1_500);
    await until(isWatched);
    await quiet();
    log.electLeader(2);
    fixture.cluster.announce();
    expect(await requested).to.have.length(1);
    expect(fixture.clock.monotonicMs() - stoppedMs).to.equal(1_500);
  });

  it('ends the backoff of a consumer', async () => {
    const consumer = fixture.consumer();
    consumer.assign([{ topic: 'orders', partition: 0, position: 'start' }]);
    await until(() => fixture.cluster.broker(1).fetchStreams.size > 0);
    fixture.cluster.broker(1).stop();
    await until(() => consumer.metrics.connectionsLost > 3 && isWatched());
    const stoppedMs = await stopTime();
    log.electLeader(2);
    fixture.cluster.announce();
    await until(() => fixture.cluster.broker(2).fetchStreams.size > 0);
    expect(fixture.clock.monotonicMs() - stoppedMs).to.equal(0);
  });
});
