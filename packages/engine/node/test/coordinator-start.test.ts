// What a new coordinator reads depends on its live state, and not on the number of earlier commits.

import { expect } from 'chai';
import { sleep, Sleeper } from '@tidemark/async';
import { brokerConfigs, resolveConfig } from '@tidemark/config';
import { defaultCoordinatorLimits } from '@tidemark/coordinators';
import {
  isFailure,
  OFFSETS_TOPIC,
  SCHEDULES_TOPIC,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
  type TopicName,
} from '@tidemark/core';
import { NO_GENERATION, NO_MEMBER_ID, type GroupId } from '@tidemark/group';
import { nodeSettings, type OpenBroker } from '@tidemark/node';
import type { Partition } from '@tidemark/replica';
import { encodePayload } from '@tidemark/schedule';
import type { TransactionalId } from '@tidemark/transaction';
import type { BackupContext } from '../../backup/src/backup-context.ts';
import { StateReader } from '../../backup/src/take/state-reader.ts';
import { transactionHistory } from '../../backup/src/take/transaction-history.ts';
import { noClients, startCluster } from './node-cluster.ts';

const LIMITS = { slackBytes: 2_048, checkMs: 20, revisitMs: 3_000 };
/** The slack, and what is written during a check and a cleaning. */
const MAX_LOG_BYTES = 3 * LIMITS.slackBytes;
const N = 40;
const COMMIT_PAUSE_MS = 10;
const TIMEOUT_MS = 5_000;
const TOPIC = 'orders' as TopicName;
const FIRST = 0 as PartitionIndex;
const GROUP = 'billing' as GroupId;
const PRODUCER = 'checkout' as TransactionalId;
const SETTINGS = ['offsets.topic', 'transaction.state.log', 'share.coordinator.state.topic']
  .map((prefix) => `${prefix}.num.partitions=1`)
  .join('\n');

interface Kind {
  readonly topic: TopicName;
  create(broker: OpenBroker): Promise<unknown>;
  /** Replaces the state with version `at`, which counts from 0. */
  readonly commit: (coordinator: OpenBroker, at: number) => Promise<unknown>;
  /** Returns the versions that the state contains. */
  versions(coordinator: OpenBroker): Promise<readonly number[]> | readonly number[];
}

let cluster: Awaited<ReturnType<typeof startCluster>>;

function succeeded<T>(outcome: T): Exclude<T, { readonly ok: false }> {
  if (isFailure(outcome)) expect.fail(`${outcome.error}: ${outcome.message}`);
  return outcome as Exclude<T, { readonly ok: false }>;
}

const orders = ({ replicas }: OpenBroker) => ({
  topicId: replicas.image.topicByName(TOPIC)!.id,
  partition: FIRST,
});
const share = (broker: OpenBroker) => ({ ...orders(broker), groupId: GROUP });

function schedule(broker: OpenBroker, at: number, valueBytes = 10, delayMs = 86_400_000): Promise<unknown> {
  const offset = at as Offset;
  const sentAtMs = cluster.clock.wallMs();
  const record = {
    offset,
    source: { offset, leaderEpoch: 0 as LeaderEpoch },
    isDelay: false,
    dueMs: sentAtMs + delayMs,
    payload: encodePayload({ key: Uint8Array.of(1), value: new Uint8Array(valueBytes), headers: [] }),
  };
  return broker.schedules.send('accept', { destination: orders(broker), sentAtMs, records: [record] });
}

const deliverNow = (broker: OpenBroker, at: number): Promise<unknown> =>
  broker.schedules.send('reschedule', {
    destination: orders(broker),
    offset: at as Offset,
    leaderEpoch: undefined,
    dueMs: cluster.clock.wallMs(),
  });

const commitOffset = (broker: OpenBroker, offset: number, fields: object = {}): Promise<unknown> =>
  broker.groups.send<'commitOffsets'>({
    type: 'commitOffsets',
    groupId: GROUP,
    memberId: NO_MEMBER_ID,
    instanceId: undefined,
    generation: NO_GENERATION,
    offsets: [{ ...orders(broker), topic: TOPIC, offset, leaderEpoch: -1, metadata: '' }],
    ...fields,
  }).response;

const groups: Kind = {
  topic: OFFSETS_TOPIC,
  create: (broker) => broker.offsetsTopic.ensure(TIMEOUT_MS),
  commit: commitOffset,
  versions: (broker) =>
    succeeded(broker.groups.fetchOffsets(GROUP, undefined)).offsets.map(({ committed }) => committed!.offset),
};

const transactions: Kind = {
  topic: TRANSACTIONS_TOPIC,
  create: (broker) => broker.transactionsTopic.ensure(TIMEOUT_MS),
  commit: (broker) =>
    broker.transactions.send<'initProducerId'>({
      type: 'initProducerId',
      transactionalId: PRODUCER,
      timeoutMs: TIMEOUT_MS,
      expected: undefined,
    }).response,
  versions: (broker) => [succeeded(broker.transactions.describe(PRODUCER)).transaction.producerEpoch],
};

const shareStates: Kind = {
  topic: SHARE_STATE_TOPIC,
  create: (broker) => broker.shareStates.initialize({ ...share(broker), stateEpoch: 1, startOffset: 0 }),
  commit: async (broker, startOffset) => {
    const sleeper = new Sleeper(cluster.clock);
    const state = succeeded(await broker.shareStates.read(share(broker), 0, sleeper));
    return broker.shareStates.write(
      share(broker),
      state,
      { startOffset, batches: [], completeCount: 0 },
      sleeper,
    );
  },
  versions: async (broker) => [succeeded(await broker.shareStates.summary(share(broker))).startOffset],
};

/** Each record has its own key, and leaves a tombstone. */
const schedules: Kind = {
  topic: SCHEDULES_TOPIC,
  create: (broker) => broker.schedules.ensureTopic(TIMEOUT_MS),
  commit: async (broker, at) => {
    if (at > 0) succeeded(await deliverNow(broker, at - 1));
    return schedule(broker, at);
  },
  versions: async (broker) => {
    const request = { destination: orders(broker), fromOffset: 0 as Offset, maxCount: 1_000 };
    return succeeded(await broker.schedules.send('list', request)).records.map(({ offset }) => offset);
  },
};

describe('a coordinator', () => {
  let kind: Kind;
  let brokers: OpenBroker[];

  const replicaOf = ({ replicas }: OpenBroker): Partition => replicas.partition(kind.topic, FIRST)!;
  const coordinator = (): OpenBroker => brokers.find((each) => replicaOf(each).isLeader)!;
  const longestLog = (): number => Math.max(...brokers.map((each) => replicaOf(each).localLog.sizeBytes));
  const versions = () => cluster.clock.settle(Promise.resolve(kind.versions(coordinator())));

  async function start(chosen: Kind, settings = ''): Promise<void> {
    kind = chosen;
    cluster = await startCluster(3, `${SETTINGS}\n${settings}`, { coordinatorLogs: LIMITS });
    const { clock, machines } = cluster;
    brokers = machines.map(({ node }) => node.broker!);
    const configs = new Map([['cleanup.policy', 'compact']]);
    const topics = [{ name: TOPIC, partitionCount: 1, replicationFactor: 3, assignments: [], configs }];
    await clock.settle(
      machines[0]!.node.metadata.submit({ type: 'createTopics', validateOnly: false, topics }, TIMEOUT_MS),
    );
    await clock.advance(300);
    succeeded(await clock.settle(kind.create(brokers[0]!)));
    await clock.advance(500);
  }

  /** Resolves with the largest size that any replica has had, in bytes. */
  async function repeat(count: number, commit = kind.commit): Promise<number> {
    let peakBytes = 0;
    for (let at = 0; at < count; at++) {
      succeeded(await cluster.clock.settle(commit(coordinator(), at)));
      peakBytes = Math.max(peakBytes, longestLog());
      await cluster.clock.advance(COMMIT_PAUSE_MS);
    }
    return peakBytes;
  }

  /**
   * Stops the coordinator. Resolves with the bytes that its successor has read to load the state. The loader
   * waits for `afterChunk` after each read.
   */
  async function failOver(afterChunk?: () => Promise<void>): Promise<number> {
    const { node } = cluster.machines.find((each) => each.node.broker === coordinator())!;
    brokers = brokers.filter((each) => each !== node.broker);
    let loadedBytes = 0;
    for (const { log } of brokers.map(replicaOf)) {
      const read = log.read.bind(log);
      log.read = async (offset, options) => {
        const result = await read(offset, options);
        if (!result.ok || options.maxBytes !== defaultCoordinatorLimits.loadChunkBytes) return result;
        loadedBytes += result.sizeBytes;
        await afterChunk?.();
        return result;
      };
    }
    await cluster.clock.settle(node.close(noClients));
    await cluster.clock.advance(1_000);
    return loadedBytes;
  }

  function addStateReader(): StateReader {
    const calls = { requests: { serve: () => undefined } };
    const reader = new StateReader({ clock: cluster.clock, calls } as unknown as BackupContext);
    coordinator().replicas.floors.add(reader);
    return reader;
  }

  afterEach(() => expect(cluster.machines.flatMap(({ errors }) => errors)).to.deep.equal([]));

  for (const each of [groups, transactions, shareStates, schedules]) {
    for (const count of [N, 10 * N]) {
      it(`loads few bytes of ${each.topic} right after ${count} commits${count > N ? ' @extended' : ''}`, async () => {
        await start(each);
        expect(await repeat(count)).to.be.below(MAX_LOG_BYTES);
        // Share states are loaded in two passes.
        expect(await failOver()).to.be.within(1, (each === shareStates ? 2 : 1) * MAX_LOG_BYTES);
        expect(await versions()).to.deep.equal([count - 1]);
      });
    }
  }

  it('has a short log while the cleaner is busy with another topic', async () => {
    await start(groups, 'log.cleaner.backoff.ms=100');
    let busyCount = 0;
    for (const { replicas } of brokers) {
      replicas.partition(TOPIC, FIRST)!.localLog.cleanablePart = () => new Promise(() => (busyCount += 1));
    }
    await cluster.clock.advance(200);
    expect(busyCount).to.equal(3);
    expect(await repeat(3 * N)).to.be.below(MAX_LOG_BYTES);
  });

  it('cleans its log with the memory that the cleaner of the other topics leaves', async () => {
    const totalBytes = 65_536;
    const file = `log.cleaner.dedupe.buffer.size=${totalBytes}`;
    await start(groups, file);
    const log = replicaOf(coordinator()).localLog;
    const clean = log.clean.bind(log);
    let peakBytes = 0;
    log.clean = async (...parameters) => {
      const report = await clean(...parameters);
      if (report.type === 'cleaned') peakBytes = Math.max(peakBytes, report.memoryBytes);
      return report;
    };
    await repeat(1, (broker) => Promise.all(Array.from({ length: 500 }, (_, at) => kind.commit(broker, at))));
    await cluster.clock.advance(200);
    const { folder } = nodeSettings(succeeded(resolveConfig(brokerConfigs, { file })).config);
    expect(peakBytes + folder.cleaner!.dedupeBufferBytes).to.be.within(0.99 * totalBytes, totalBytes);
  });

  it('piles up no segments while compaction is held, and has a short log soon afterwards', async () => {
    await start(groups);
    let floor = 0;
    coordinator().replicas.floors.add({ name: 'a test', neededFrom: () => floor });
    expect(await repeat(3 * N)).to.be.above(MAX_LOG_BYTES);
    expect(replicaOf(coordinator()).localLog.segmentCount).to.equal(2);
    floor = Infinity;
    await cluster.clock.advance(1_000);
    expect(longestLog()).to.be.below(LIMITS.slackBytes);
  });

  it('cleans a growing state at a constant cost for each byte, and leaves an unchanged one alone @extended', async () => {
    await start(schedules);
    const log = replicaOf(coordinator()).localLog;
    const clean = log.clean.bind(log);
    let cleanedBytes = 0;
    log.clean = (part, nowMs) => {
      for (const { sizeBytes } of part.segments) cleanedBytes += sizeBytes;
      return clean(part, nowMs);
    };
    const sizeBytes = await repeat(3 * N, (broker, at) => schedule(broker, at, 1_000));
    expect(cleanedBytes).to.be.within(1, 2.5 * sizeBytes);
    await cluster.clock.advance(2.5 * LIMITS.revisitMs);
    cleanedBytes = 0;
    await cluster.clock.advance(2 * LIMITS.revisitMs);
    expect(cleanedBytes).to.equal(0);
  });

  it('reads neither deleted entries nor their tombstones after an idle time @extended', async () => {
    await start(schedules);
    await repeat(3 * N, (broker, at) => schedule(broker, at, 1_000, LIMITS.revisitMs));
    await cluster.clock.advance(3.5 * LIMITS.revisitMs);
    expect(await failOver()).to.be.below(LIMITS.slackBytes);
    expect(await versions()).to.deep.equal([]);
  });

  it('sees the tombstone of a replayed entry, although the log is compacted during a slow load @extended', async () => {
    await start(schedules);
    // Otherwise the tombstone would be kept for the stopped replica.
    for (const each of brokers) replicaOf(each).localLog.delayPurges(() => 0);
    let floor = 0;
    for (const { replicas } of brokers) replicas.floors.add({ name: 'a test', neededFrom: () => floor });
    // The first chunk has the first record, but not its tombstone.
    await repeat(2, (broker, at) => schedule(broker, at, at * defaultCoordinatorLimits.loadChunkBytes));
    await repeat(1, deliverNow);
    await cluster.clock.advance(500);
    expect(await versions()).to.deep.equal([1]);
    await failOver(async () => {
      if (floor === Infinity) return;
      floor = Infinity;
      await sleep(cluster.clock, 3 * LIMITS.revisitMs);
    });
    await cluster.clock.advance(3 * LIMITS.revisitMs);
    expect(await versions()).to.deep.equal([1]);
  });

  it('keeps the tombstones of the values that a backup may have read @extended', async () => {
    await start(schedules);
    // The deleted value is still in the log when the backup begins.
    let floor = 0;
    coordinator().replicas.floors.add({ name: 'a test', neededFrom: () => floor });
    await repeat(2, (broker, at) => schedule(broker, at, 4 * LIMITS.slackBytes));
    await repeat(1, deliverNow);
    await cluster.clock.advance(500);
    const partition = replicaOf(coordinator());
    const reader = addStateReader();
    floor = Infinity;
    for (let attempt = 0; attempt < 3; attempt++) {
      reader.hold(partition);
      await cluster.clock.advance(LIMITS.revisitMs);
    }
    const hasPurged = ({ localLog }: Partition): boolean => localLog.purgeCount > 0;
    expect(hasPurged(partition)).to.equal(false);
    expect(brokers.map(replicaOf).filter(hasPurged)).to.have.length(2);
  });

  it('has a short log while every backup fails before it has read the log', async () => {
    await start(schedules);
    const reader = addStateReader();
    const peakBytes = await repeat(2 * N, (broker, at) => {
      reader.hold(replicaOf(broker));
      return schedules.commit(broker, at);
    });
    expect(peakBytes).to.be.below(2 * MAX_LOG_BYTES);
  });

  for (const committed of [true, false]) {
    it(`compacts past an open transaction, which its successor ${committed ? 'commits' : 'aborts'} @extended`, async () => {
      await start(groups);
      const producer = { producerId: 7 as ProducerId, producerEpoch: 0 as ProducerEpoch };
      await repeat(1);
      await repeat(1, (broker) => commitOffset(broker, 5, { producer }));
      const other = { groupId: 'shipping' as GroupId };
      expect(await repeat(3 * N, (broker, at) => commitOffset(broker, at, other))).to.be.below(MAX_LOG_BYTES);
      await failOver();
      expect(await versions()).to.deep.equal([0]);
      const marker = { ...producer, coordinatorEpoch: 0, transactionVersion: 1, committed } as const;
      await repeat(1, (broker) => broker.groups.endTransaction(FIRST, marker));
      expect(await versions()).to.deep.equal([committed ? 5 : 0]);
    });
  }

  it('keeps tombstones for a stopped follower, which then continues its log @extended', async () => {
    await start(schedules);
    await repeat(N);
    const stopped = cluster.machines.find(({ node }) => node.broker !== coordinator())!;
    brokers = brokers.filter((each) => each !== stopped.node.broker);
    const { highWatermark } = replicaOf(coordinator());
    await cluster.clock.settle(stopped.node.close(noClients));
    await cluster.clock.advance(1_000);
    await repeat(N, (broker, at) => kind.commit(broker, N + at));
    const log = replicaOf(coordinator()).localLog;
    expect(log.firstDirtyOffset).to.be.above(highWatermark);
    expect(log.purgeOffset).to.be.at.most(highWatermark);
    brokers.push((await cluster.clock.settle(stopped.startAgain())).node.broker!);
    await cluster.clock.advance(3 * LIMITS.revisitMs);
    expect(replicaOf(coordinator()).inSyncReplicas).to.have.length(3);
    expect(longestLog()).to.be.below(LIMITS.slackBytes);
  });

  it('keeps the history of transactions until the next backup @extended', async () => {
    await start(transactions);
    const latestBackup = { startedMs: cluster.clock.wallMs() };
    const holder = transactionHistory({ metadata: { image: { latestBackup } } } as unknown as BackupContext);
    for (const { replicas } of brokers) replicas.floors.add(holder);
    await repeat(2 * N);
    await cluster.clock.advance(15_000);
    expect(brokers.map((each) => replicaOf(each).localLog.firstDirtyOffset)).to.deep.equal([0, 0, 0]);
    latestBackup.startedMs = cluster.clock.wallMs();
    await cluster.clock.advance(1_000);
    expect(longestLog()).to.be.below(LIMITS.slackBytes);
  });
});
