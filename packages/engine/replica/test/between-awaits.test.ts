// Interleavings of a broker's partitions with metadata changes, disk operations and each other. Each one
// reproduces a fixed bug.

import { TokenBucket, ListeningClock } from '@tidemark/async';
import { expect } from 'chai';
import type { MetadataRecord } from '@tidemark/controller';
import {
  failure,
  TidemarkError,
  topicIdFromBytes,
  type BrokerEpoch,
  type BrokerId,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import { defaultLogConfig, LogManager, type ReadResult } from '@tidemark/log';
import { BatchBuilder, validateBatches, type Codecs } from '@tidemark/record';
import { SimClock, SimDisk, SimPrng } from '@tidemark/simulation';
import type { FollowerFetchSession } from '../src/replication/follower-fetch-session.ts';
import { FollowingReplica } from '../src/replication/following-replica.ts';
import { LeaderFetchSession } from '../src/replication/leader-fetch-session.ts';
import type { LeadingReplica } from '../src/replication/leading-replica.ts';
import type { ReplicaContext } from '../src/replication/replica-context.ts';
import { at, batch, from, REPLICATION, ReplicaNode } from './replica-node.ts';
import { readerMemory } from './reader-memory.ts';

const TOPIC_ID = topicIdFromBytes(new Uint8Array(16).fill(1));

const moved = (topicId: TopicId, replicas: readonly number[]): MetadataRecord => ({
  type: 'partitionChange',
  topicId,
  partition: 0 as PartitionIndex,
  replicas: replicas as BrokerId[],
  isr: replicas as BrokerId[],
  leader: replicas[0] as BrokerId,
});

describe('a partition whose log is being opened', () => {
  it('applies configuration changes from that time', async () => {
    const node = await ReplicaNode.start();
    const created = node.createTopic('t');
    const topicId = node.image.topicByName('t')!.id;
    node.change({ type: 'topicConfig', topicId, name: 'retention.bytes', value: '12345' });
    await created;
    expect(node.replicas.partition('t', 0 as PartitionIndex)?.localLog.config.retentionBytes).to.equal(
      12_345,
    );
    await node.close();
  });

  it('is opened if it is moved away and back, even if opening it failed in between', async () => {
    const node = await ReplicaNode.start();
    node.disk.inject({ error: 'ENOSPC', operation: 'write', path: (path) => path.includes('/t-0/') });
    const created = node.createTopic('t');
    const topicId = node.image.topicByName('t')!.id;
    node.change(moved(topicId, [2]));
    node.change(moved(topicId, [1]));
    await created;
    await node.clock.settle(node.replicas.whenHosted(topicId));
    await node.clock.advance(1_000);
    expect(node.errors.join()).to.contain('disk is full');
    expect([...node.replicas.unopenedReplicas()]).to.deep.equal([]);
    expect((await node.produce('t', batch('a'))).receipt?.baseOffset).to.equal(0);
    await node.close();
  });
});

describe('a push stream without available memory', () => {
  it('does not block the broker and continues once there is memory', async () => {
    const node = await ReplicaNode.start();
    await node.createTopic('t');
    await node.produce('t', batch('a'));
    const memory = readerMemory();
    const all = 16 * 1024 * 1024;
    expect(memory.tryAcquire(all)).to.equal(true);
    const session = node.replicas.openFetchSession(memory);
    session.grant(1_000_000);
    session.add({ ...from('t'), positionId: 7 });
    const pushed = session.next();
    await node.clock.advance(1_000);
    memory.release(all);
    expect(await node.clock.settle(pushed)).to.containSubset([
      { positionId: 7, sizeBytes: batch('a').length },
    ]);
    session.close();
    await node.close();
  });
});

describe('a long poll of several partitions', () => {
  it('returns at once if one leader changes while another partition is being read', async () => {
    const node = await ReplicaNode.start();
    const topicId = await node.createTopic('t', { partitions: 2, replicas: [1, 2], isr: [1] });
    const { localLog: log } = node.replicas.partition('t', 1 as PartitionIndex)!;
    await node.clock.settle(
      node.producePath.produce({
        acks: 'leader',
        timeoutMs: 1_000,
        partitions: [{ address: at('t', 1), currentLeaderEpoch: undefined, bytes: batch('a') }],
      }).outcomes,
    );
    await node.clock.advance(100);
    const read = log.read.bind(log);
    let go = (): void => undefined;
    log.read = async (offset, options) => {
      log.read = read;
      await new Promise<void>((resolve) => (go = resolve));
      return read(offset, options);
    };
    const polled = node.poll([from('t', 0, 0), from('t', 0, 1)], 60_000, 1_000_000);
    await node.clock.advance(10);
    node.change({ type: 'partitionChange', topicId, partition: 0 as PartitionIndex, leader: 2 as BrokerId });
    go();
    const begunMs = node.clock.monotonicMs();
    const { outcomes } = await node.clock.settle(polled);
    expect(outcomes.map(({ failure: why }) => why?.error)).to.deep.equal([
      'NOT_LEADER_OR_FOLLOWER',
      undefined,
    ]);
    expect(node.clock.monotonicMs() - begunMs).to.be.below(1_000);
    await node.close();
  });
});

describe('retention', () => {
  it('continues with the other logs if it fails for one', async () => {
    const node = await ReplicaNode.start();
    const retained: string[] = [];
    for (const topic of ['a', 'b', 'c']) {
      await node.createTopic(topic);
      const { localLog: log } = node.replicas.partition(topic, 0 as PartitionIndex)!;
      log.runRetention = () => {
        retained.push(topic);
        return topic === 'b' ? Promise.reject(new TidemarkError('KAFKA_STORAGE_ERROR')) : Promise.resolve(0);
      };
    }
    await node.clock.advance(300_000);
    expect(retained).to.deep.equal(['a', 'b', 'c']);
    expect(node.errors.join()).to.contain('retention of b-0');
    await node.close();
  });
});

describe('a follower that cannot record its truncation because the disk is full', () => {
  it('retries after a backoff and truncates once there is space', async () => {
    const clock = new SimClock();
    const disk = new SimDisk();
    const logManager = await LogManager.open({
      disk,
      clock,
      prng: new SimPrng(1),
      directory: 'data',
      onOffline: (cause) => expect.fail(String(cause)),
    });
    const log = await logManager.openPartition('t-0', TOPIC_ID, defaultLogConfig);
    for (const leaderEpoch of [1, 1, 2, 2] as LeaderEpoch[]) {
      const builder = new BatchBuilder({ capacityBytes: 64 });
      builder.append(1, null, new Uint8Array(4));
      const bytes = builder.build().slice();
      const valid = validateBatches(bytes, {
        maxBatchBytes: 1000,
        maxInflatedBytes: 1000,
        codecs: {} as Codecs,
      });
      if (!valid.ok) throw new Error(valid.message);
      log.append(bytes, valid.batches, { leaderEpoch, origin: 'leader' });
    }
    await log.flush();
    await logManager.checkpoint();
    const requested: {
      position: {
        fetchOffset: Offset;
        leaderEpoch: LeaderEpoch;
        attempt: number;
        lastFetchedEpoch: LeaderEpoch | -1;
      };
    }[] = [];
    const end = {
      subscribe: (_: unknown, wanted: (typeof requested)[number]) => requested.push(wanted),
      unsubscribe: () => undefined,
      acknowledged: () => undefined,
    } as unknown as FollowerFetchSession;
    const context = {
      clock,
      settings: { backoffMs: 100 },
      exchange: { followerSession: () => end },
      onError: (cause: unknown) => expect.fail(String(cause)),
    } as unknown as ReplicaContext;
    const replica = new FollowingReplica({
      context,
      topicId: TOPIC_ID,
      index: 0 as PartitionIndex,
      leader: 2 as BrokerId,
      leaderEpoch: 3 as LeaderEpoch,
      log,
      highWatermark: 0 as Offset,
      codecs: {} as Codecs,
      isThrottled: () => false,
      isRepairTarget: () => false,
      onHighWatermark: () => undefined,
      onInterrupted: () => undefined,
      onAppendForConsumers: () => undefined,
      checkRoom: () => undefined,
      onLogStart: () => undefined,
    });
    replica.begin();
    const diverging = { type: 'diverging', epoch: 1 as LeaderEpoch, endOffset: 2 as Offset } as const;
    disk.inject({ error: 'ENOSPC', operation: 'write' });
    for (let turn = 1; turn <= 2; turn++) {
      expect(requested).to.have.length(turn);
      replica.onResponse(requested.at(-1)!.position, diverging);
      await log.quiet();
      for (let tick = 0; tick < 50; tick++) await Promise.resolve();
      await clock.advance(100);
    }
    expect(requested.at(-1)!.position.fetchOffset).to.equal(2);
    expect(log.nextOffset).to.equal(2);
    replica.end();
    await logManager.close();
  });
});

describe('a follower that subscribes again during a read', () => {
  it('still receives new records if that read fails', async () => {
    const clock = new SimClock();
    const reads: ((result: ReadResult) => void)[] = [];
    const ends = new Set<unknown>();
    const offsets = { logEndOffset: 5 as Offset, logStartOffset: 0 as Offset, highWatermark: 0 as Offset };
    const replica = {
      offsets,
      onFollowerFetch: () => ({ type: 'accepted' }),
      isCatchingUp: () => false,
      servedBy: (end: unknown) => ends.add(end),
      notServedBy: (end: unknown) => ends.delete(end),
      read: () => new Promise<ReadResult>((resolve) => reads.push(resolve)),
    } as unknown as LeadingReplica;
    const end = new LeaderFetchSession({
      listening: new ListeningClock(clock),
      peer: 2 as BrokerId,
      settings: REPLICATION,
      clock,
      send: () => true,
      onError: () => undefined,
      find: () => replica,
      quota: new TokenBucket(),
    });
    const send = (slot: number): void => {
      const position = {
        fetchOffset: 0 as Offset,
        lastFetchedEpoch: -1,
        leaderEpoch: 1 as LeaderEpoch,
      } as const;
      const place = { topicId: TOPIC_ID, partition: 0 as PartitionIndex };
      end.receive({
        type: 'follower',
        session: { brokerEpoch: 1 as BrokerEpoch, number: 1 },
        sequence: slot,
        creditBytes: 100_000_000,
        unsubscribed: slot === 0 ? [] : [slot - 1],
        subscribed: [
          { slot, ...place, ...position, acknowledgeableEnd: 0 as Offset, logStartOffset: 0 as Offset },
        ],
        acknowledged: [],
        logStarts: [],
      });
    };
    send(0);
    await clock.advance(1);
    send(1);
    await clock.advance(1);
    expect(reads).to.have.length(2);
    reads[0]!(failure('KAFKA_STORAGE_ERROR'));
    await clock.advance(1);
    expect(ends.has(end)).to.equal(true);
    end.close();
  });
});
