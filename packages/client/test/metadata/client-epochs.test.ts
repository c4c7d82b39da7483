// Leader epochs in clients (KIP-320): requests carry the known leader epoch, responses under another epoch
// are rejected, and truncations are reported.
import { expect } from 'chai';
import {
  LogTruncationError,
  stringDeserializer,
  type Consumer,
  type ResumedTruncation,
} from '@tidemark/client';
import { batchOf } from '../batches.ts';
import type { FakePartition } from '../fakes/fake-cluster.ts';
import { until } from '../fakes/test-clock.ts';
import { numbered, pollValues, rejection, startFixture, type Fixture } from '../fixture.ts';

describe('leader epochs in clients (rule 3, KIP-320)', () => {
  let fixture: Fixture;
  let log: FakePartition;
  const at = { topic: 'orders', partition: 0 };
  beforeEach(async () => {
    fixture = await startFixture(2);
    log = fixture.cluster.addTopic('orders', 1).partitions[0]!;
  });
  afterEach(() => fixture.stop());

  const place = (...values: string[]): void => {
    for (const value of values) log.place(batchOf([value]));
    fixture.cluster.pumpAll();
  };
  /**
   * All ten records are from epoch 1. The new leader has only the first three and no entry for that epoch.
   */
  const forgetEpoch1 = (): void => {
    log.batches.length = 3;
    log.electLeader(2);
    log.endOffset = 3;
    log.epochs.length = 1;
    fixture.cluster.pumpAll();
  };
  const consuming = (
    config = {},
    onTruncation?: (truncation: ResumedTruncation) => void,
  ): Consumer<Uint8Array, string> => {
    const consumer = fixture.consumer({ valueDeserializer: stringDeserializer, config, onTruncation });
    consumer.assign([{ ...at, position: 'start' }]);
    return consumer;
  };
  /** The brokers do not know the latest election until they have rejected `count` requests. */
  const lag = (epoch: number, count: number): void => {
    for (const broker of fixture.cluster.brokers) broker.believedEpoch = epoch;
    void until(() => fixture.cluster.epochErrors.length >= count).then(() => {
      for (const broker of fixture.cluster.brokers) broker.believedEpoch = undefined;
    });
  };
  const rejections = (): string[] => [...new Set(fixture.cluster.epochErrors)];

  describe('FENCED_LEADER_EPOCH: the client has an old epoch', () => {
    // The leader stays the same, so that only the epoch differs.
    const overtake = (): void => log.electLeader(1);

    it('Produce is retried with the new epoch, without duplicates', async () => {
      const producer = fixture.producer();
      await producer.send({ topic: 'orders', value: 'a' });
      overtake();
      expect(await producer.send({ topic: 'orders', value: 'b' })).to.include({ offset: 1, leaderEpoch: 1 });
      expect(rejections()).to.deep.equal(['FENCED_LEADER_EPOCH']);
      expect(log.values()).to.deep.equal(['a', 'b']);
    });

    it('Fetch resumes after the position is validated', async () => {
      place('a');
      const consumer = consuming();
      expect(await pollValues(consumer, 1)).to.deep.equal(['a']);
      overtake();
      fixture.cluster.broker(1).sever();
      place('b');
      expect(await pollValues(consumer, 1)).to.deep.equal(['b']);
      expect(fixture.cluster.fetchPositions.at(-1)).to.include({ fetchOffset: 1, currentLeaderEpoch: 1 });
    });

    it('ListOffsets is retried with the new epoch', async () => {
      place('a');
      const consumer = fixture.consumer();
      await consumer.endOffsets([at]);
      overtake();
      expect((await consumer.endOffsets([at]))[0]).to.include({ offset: 1, leaderEpoch: 1 });
      expect(rejections()).to.deep.equal(['FENCED_LEADER_EPOCH']);
      expect(fixture.cluster.lookupEpochs.at(-1)).to.equal(1);
    });

    it('OffsetForLeaderEpoch is retried with the new epoch', async () => {
      place('a');
      const consumer = consuming();
      await pollValues(consumer, 1);
      log.electLeader(2);
      // Another election takes place while the position is validated for the first one.
      fixture.cluster.onEpochEnd = () => {
        fixture.cluster.onEpochEnd = () => undefined;
        log.electLeader(2);
      };
      place('b');
      expect(await pollValues(consumer, 1)).to.deep.equal(['b']);
      expect(rejections()).to.deep.equal(['FENCED_LEADER_EPOCH']);
      expect(fixture.cluster.lookupEpochs.slice(-2)).to.deep.equal([1, 2]);
    });
  });

  describe('UNKNOWN_LEADER_EPOCH: the broker has an old epoch', () => {
    beforeEach(() => log.electLeader(1));

    it('Produce is retried until the broker catches up, without duplicates', async () => {
      const producer = fixture.producer();
      await producer.partitionsFor('orders');
      lag(0, 3);
      expect(await producer.send({ topic: 'orders', value: 'a' })).to.include({ offset: 0, leaderEpoch: 1 });
      expect(fixture.cluster.epochErrors).to.deep.equal(Array(3).fill('UNKNOWN_LEADER_EPOCH'));
      expect(log.values()).to.deep.equal(['a']);
    });

    it('Fetch is retried from the same position', async () => {
      place('a', 'b');
      const consumer = fixture.consumer({ valueDeserializer: stringDeserializer });
      consumer.assign([{ ...at, position: 1 }]);
      lag(0, 3);
      expect(await pollValues(consumer, 1)).to.deep.equal(['b']);
      expect(rejections()).to.deep.equal(['UNKNOWN_LEADER_EPOCH']);
    });

    it('ListOffsets is retried until the broker catches up', async () => {
      place('a');
      const consumer = fixture.consumer();
      await consumer.endOffsets([at]);
      lag(0, 2);
      expect((await consumer.endOffsets([at]))[0]!.offset).to.equal(1);
      expect(fixture.cluster.epochErrors).to.deep.equal(Array(2).fill('UNKNOWN_LEADER_EPOCH'));
    });

    it('OffsetForLeaderEpoch is retried before anything is fetched', async () => {
      place('a');
      const consumer = consuming();
      await pollValues(consumer, 1);
      log.electLeader(2);
      lag(1, 2);
      place('b');
      expect(await pollValues(consumer, 1)).to.deep.equal(['b']);
      expect(rejections()).to.deep.equal(['UNKNOWN_LEADER_EPOCH']);
      const underNewEpoch = fixture.cluster.fetchPositions.filter((entry) => entry.currentLeaderEpoch === 2);
      expect(underNewEpoch.map(({ fetchOffset }) => fetchOffset)).to.deep.equal([1]);
    });
  });

  describe('log truncation after an election', () => {
    /** Elects broker 2, which has only the first `kept` records. */
    const cut = (kept: number): void => {
      log.batches.length = kept;
      log.endOffset = kept;
      log.electLeader(2);
      fixture.cluster.pumpAll();
    };
    const truncation = {
      ...at,
      position: 10,
      positionEpoch: 0,
      divergentOffset: 7,
      divergentEpoch: 0,
    };

    it('throws a LogTruncationError with the divergent offset if there is no reset policy', async () => {
      place(...numbered(10));
      const consumer = consuming({ 'auto.offset.reset': 'none' });
      await pollValues(consumer, 10);
      cut(7);
      const error = await rejection(consumer.poll({ timeoutMs: 100_000 }));
      expect(error).to.be.instanceOf(LogTruncationError);
      expect(error).to.include({ error: 'OFFSET_OUT_OF_RANGE', ...truncation });
      consumer.seek(at, (error as unknown as LogTruncationError).divergentOffset!);
      place('other');
      expect(await pollValues(consumer, 1)).to.deep.equal(['other']);
    });

    for (const policy of ['earliest', 'latest']) {
      it(`is reported, and the consumer resumes at the divergent offset, with auto.offset.reset=${policy}`, async () => {
        place(...numbered(10));
        const heard: ResumedTruncation[] = [];
        const consumer = consuming({ 'auto.offset.reset': policy }, (each) => heard.push(each));
        await pollValues(consumer, 10);
        log.batches.length = 7;
        log.endOffset = 7;
        log.electLeader(2);
        place('other', 'another');
        expect(await pollValues(consumer, 2)).to.deep.equal(['other', 'another']);
        expect(heard).to.deep.equal([{ ...truncation, resumedAt: 7 }]);
        expect(consumer.metrics.truncations).to.equal(1);
        expect(await consumer.position(at)).to.equal(9);
      });
    }

    it('is detected if the leader does not know the epoch of the position', async () => {
      log.electLeader(1);
      place(...numbered(10));
      const consumer = consuming({ 'auto.offset.reset': 'none' });
      await pollValues(consumer, 10);
      forgetEpoch1();
      const error = await rejection(consumer.poll({ timeoutMs: 100_000 }));
      expect(error).to.be.instanceOf(LogTruncationError);
      expect(error).to.include({ position: 10, positionEpoch: 1, divergentOffset: undefined });
      expect(error.message).to.match(/does not know leader epoch 1.*seek to a position/);
    });

    it('applies the reset policy if the divergent offset is unknown', async () => {
      log.electLeader(1);
      place(...numbered(10));
      const heard: ResumedTruncation[] = [];
      const consumer = consuming({ 'auto.offset.reset': 'earliest' }, (each) => heard.push(each));
      await pollValues(consumer, 10);
      forgetEpoch1();
      expect(await pollValues(consumer, 3)).to.deep.equal(numbered(3));
      expect(heard.map(({ resumedAt, divergentOffset }) => [resumedAt, divergentOffset])).to.deep.equal([
        ['start', undefined],
      ]);
    });

    it('is not reported if only prefetched records are lost', async () => {
      place(...numbered(10));
      const heard: ResumedTruncation[] = [];
      const consumer = consuming({}, (each) => heard.push(each));
      expect(await pollValues(consumer, 5)).to.deep.equal(numbered(5));
      await until(() => consumer.metrics.prefetchedBytes > 0);
      log.batches.length = 7;
      log.endOffset = 7;
      log.electLeader(2);
      fixture.cluster.broker(1).sever();
      await until(() => fixture.cluster.broker(2).fetchStreams.size > 0);
      place('other');
      expect(await pollValues(consumer, 3)).to.deep.equal(['v5', 'v6', 'other']);
      expect(heard).to.deep.equal([]);
    });
  });
});
