import { expect } from 'chai';
import type { Offset, ProducerEpoch, ProducerId } from '@tidemark/core';
import { addressOf, range, TIERED, TieredCluster, valuesOf, withRemoteRecords } from './tiered-cluster.ts';

const START = [[addressOf(), 0]] as const;

describe('reading a tiered log', () => {
  it('returns each record once, through several levels of pages and into the local log @extended', async () => {
    const cluster = await withRemoteRecords(500);
    expect(cluster.store.bucket.keys().filter((key) => key.includes('/pages/')).length).to.be.above(4);
    await cluster.produce(range(500, 510));
    expect(await cluster.consume()).to.deep.equal(range(0, 510));
    await cluster.clock.advance(1_000);
    cluster.expectNoLeftovers();
  });

  it('continues a stream after each download', async () => {
    const { leader, clock } = await withRemoteRecords(40);
    const session = leader.replicas.openFetchSession();
    session.add({
      address: addressOf(),
      currentLeaderEpoch: undefined,
      fetchOffset: 0 as Offset,
      maxBytes: 1_000,
      positionId: 1,
    });
    session.grant(100_000);
    const values: number[] = [];
    while (values.length < 40)
      for (const push of (await clock.settle(session.next()))!)
        values.push(...valuesOf({ ...push, ...addressOf() }));
    expect(values).to.deep.equal(range(0, 40));
  });

  it('uploads no open transaction, and skips an aborted one whose marker is in a later object', async () => {
    const cluster = await withRemoteRecords(2);
    const { replicas } = cluster.leader;
    cluster.leader.addPartitionsToTxnManager.join = () => Promise.resolve(undefined);
    const producer = { producerId: 7 as ProducerId, producerEpoch: 0 as ProducerEpoch };
    await cluster.produce([-1, -2], { build: { ...producer, baseSequence: 0, isTransactional: true } });
    await cluster.produce(range(2, 80));
    await cluster.clock.advance(1_000);
    const { log, topic, topicId, index } = cluster.partition;
    expect(log.remoteEndOffset).to.equal(2);
    void replicas.appendMarker(
      { topic, topicId, partition: index },
      { ...producer, coordinatorEpoch: 0, transactionVersion: 1, committed: false },
      1_000,
    );
    await cluster.clock.advance(1_500);
    expect(log.localLogStartOffset).to.equal(83);
    expect(await cluster.consume('read_committed')).to.deep.equal(range(0, 80));
    expect(await cluster.consume()).to.have.length(82);
    expect(await cluster.clock.settle(log.abortedTransactions(2 as Offset, 3 as Offset))).to.have.length(1);
  });

  it('finds records by time and the largest timestamp in the store, but not among deleted records', async () => {
    const cluster = await TieredCluster.start();
    await cluster.create();
    const timestampOf = (value: number): number => ({ 20: 9_000, 71: 8_000 })[value] ?? 1_000 + value;
    await cluster.produce(range(0, 100), { timestampOf });
    await cluster.clock.advance(1_500);
    const find = async () => [
      await cluster.listOffset({ kind: 'max-timestamp' }),
      await cluster.listOffset({ kind: 'timestamp', timestampMs: 1_055 }),
    ];
    expect(await find()).to.deep.equal([20, 20]);
    await cluster.deleteRecords(21);
    expect(await find()).to.deep.equal([71, 55]);
    cluster.store.inject({ state: 'down' });
    await cluster.produce([100], { timestampOf: () => 10_000 });
    expect(await cluster.listOffset({ kind: 'timestamp', timestampMs: 9_500 })).to.equal(100);
    expect(await cluster.listOffset({ kind: 'max-timestamp' })).to.equal(100);
  });

  it('finishes a download that takes longer than a fetch, without starting it again', async () => {
    const cluster = await withRemoteRecords(2);
    cluster.store.inject({ maxDelayMs: 1_400 });
    const { get } = cluster.store.requests;
    expect((await cluster.fetch(START))[0]).to.include({ sizeBytes: 0 });
    expect(await cluster.consume()).to.deep.equal([0, 1]);
    expect(cluster.store.requests.get - get).to.equal(2);
  });

  it('does not delay the local partitions of a fetch while the store is frozen', async () => {
    const cluster = await withRemoteRecords(2);
    await cluster.create({}, { name: 'local' });
    await cluster.produce([5], { address: addressOf('local') });
    cluster.store.inject({ state: 'frozen' });
    const startMs = cluster.clock.monotonicMs();
    expect(
      (await cluster.fetch([...START, [addressOf('local'), 0]])).map((each) => valuesOf(each)),
    ).to.deep.equal([[], [5]]);
    expect(cluster.clock.monotonicMs() - startMs).to.be.below(10);
  });

  it('distinguishes an outage, a damaged and a missing object, with a delayed retriable error', async () => {
    const cluster = await withRemoteRecords(2);
    const { store, clock } = cluster;
    const expectError = async (text: string): Promise<void> => {
      const startMs = clock.monotonicMs();
      const failure = (await cluster.fetch(START))[0]!.failure ?? (await cluster.fetch(START))[0]!.failure;
      expect(failure)
        .to.include({ error: 'KAFKA_STORAGE_ERROR' })
        .and.to.have.property('message')
        .that.contains(text);
      expect(clock.monotonicMs() - startMs).to.be.at.least(500);
    };
    store.inject({ state: 'down' });
    await expectError('cannot be read from the object store');
    store.clearFaults();
    const key = store.bucket.keys().find((each) => each.includes('/segments/'))!;
    const bytes = store.bucket.get(key)!;
    // In the index, and in the base offset, which the CRC of a batch does not cover.
    for (const at of [bytes.length - 6, 7]) {
      bytes[at]! ^= 1;
      await expectError('is damaged');
      bytes[at]! ^= 1;
    }
    store.bucket.delete(key);
    await expectError('is missing');
    expect(cluster.leader.remoteLogs.readErrors.recent).to.include(key);
    store.bucket.put(key, bytes);
    expect(await cluster.consume()).to.deep.equal([0, 1]);
  });

  it('downloads each block once if a consumer has more partitions than the cache has blocks @extended', async () => {
    const cluster = await TieredCluster.start(1, { 'remote.log.cache.bytes': 1_024 });
    await cluster.create(TIERED, { partitions: 12 });
    for (const at of range(0, 12)) await cluster.produce(range(0, 4), { address: addressOf('t', at) });
    await cluster.clock.advance(1_500);
    const { get } = cluster.store.requests;
    let offsets = range(0, 12).map(() => 0);
    for (let round = 0; round < 100 && offsets.some((offset) => offset < 4); round++)
      offsets = (await cluster.fetch(offsets.map((offset, at) => [addressOf('t', at), offset]))).map(
        ({ nextOffset }) => nextOffset,
      );
    expect(offsets).to.deep.equal(range(0, 12).map(() => 4));
    // The manifest, the index, the block, and the manifest again for a prefetch.
    expect(cluster.store.requests.get - get).to.be.at.most(4 * 12);
  });

  it('keeps to the download quota', async () => {
    const cluster = await withRemoteRecords(100);
    await cluster.alter({ 'remote.log.manager.fetch.max.bytes.per.second': 1_000 }, 'broker');
    const startMs = cluster.clock.monotonicMs();
    await cluster.consume();
    expect(cluster.clock.monotonicMs() - startMs).to.be.closeTo(cluster.partition.log.sizeBytes, 500);
  });
});
