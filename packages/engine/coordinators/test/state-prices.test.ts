// Compares the prices of stored state with the memory that it really takes. A price must cover that memory,
// and must not be so high that a node wastes its share.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect } from 'chai';
import { applyRecords, ImageSize, MetadataImage, type MetadataRecord } from '@tidemark/controller';
import { decodeMetadataRecord, encodeMetadataRecord } from '@tidemark/controller';
import { type Shard, type ShardOutput, type ShardTypes, topicIdFromBytes } from '@tidemark/core';
import { defaultGroupSettings, GroupShard, type GroupShardTypes } from '@tidemark/group';
import { ScheduleShard } from '@tidemark/schedule';
import { TransactionShard } from '@tidemark/transaction';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

const TIME = { nowMs: 0, timestampMs: 1_800_000_000_000 };
/** Returns a new string, as a decoder does. */
const copy = (text: string): string => Buffer.from(text).toString();
const nameOf = (index: number): string => copy(`application-${index}-0123456789abcdef`);
const topicIdOf = (index: number) =>
  topicIdFromBytes(new Uint8Array(Uint32Array.of(index + 1, 7, 7, 7).buffer));
const TOPIC = { name: 'customer-orders', id: topicIdOf(0), partitionCount: 70 };
const PARTITIONS = Array.from({ length: TOPIC.partitionCount }, (_, partition) => partition);

function usedBytes(): number {
  collectGarbage();
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

function expectHonest(build: () => { readonly sizeBytes: number }, maxFactor = 4): void {
  const beforeBytes = usedBytes();
  const built = build();
  const realBytes = Math.max(1, usedBytes() - beforeBytes);
  // A load finds nothing of members that have only begun to join.
  if (built.sizeBytes === 0 && maxFactor === Infinity) return;
  expect(built.sizeBytes / realBytes, `a price of ${built.sizeBytes} for ${realBytes} bytes`).to.be.within(
    1,
    maxFactor,
  );
}

/** Runs a shard as its coordinator does. */
class Driver<T extends ShardTypes> {
  readonly #shard: Shard<T>;
  readonly #successor: Shard<T> | undefined;
  #offset = 0;

  /** `successor` loads all records, as a new coordinator does. */
  constructor(shard: Shard<T>, successor: Shard<T> | undefined) {
    this.#shard = shard;
    this.#successor = successor;
    shard.activate(TIME);
  }

  send(request: object): void {
    this.#carryOut(this.#shard.handle({ ...request, requestId: this.#offset } as T['request'], TIME));
  }

  #carryOut({ records }: ShardOutput<T>): void {
    if (records.length === 0) return;
    for (const record of records) {
      const { key, value } = this.#shard.encode(record);
      const decoded = this.#shard.decode(key, value);
      if (!decoded.ok) throw new Error(decoded.message);
      this.#successor?.replay(decoded.record, this.#offset);
      this.#shard.replay(record, this.#offset++);
    }
    this.#successor?.committed(this.#offset, TIME);
    this.#carryOut(this.#shard.committed(this.#offset, TIME));
  }
}

/**
 * Checks the state that `fill` creates, both at its first coordinator and after it was loaded by the next.
 */
function expectHonestShard<T extends ShardTypes>(
  open: () => Shard<T>,
  fill: (driver: Driver<T>) => void,
): void {
  expectHonest(() => {
    const shard = open();
    fill(new Driver(shard, undefined));
    return shard;
  });
  expectHonest(() => {
    const successor = open();
    fill(new Driver(open(), successor));
    successor.activate(TIME);
    return successor;
  }, Infinity);
}

function groups(count: number, fill: (driver: Driver<GroupShardTypes>, groupId: string) => void) {
  const open = (): GroupShard => {
    const shard = new GroupShard({ ...defaultGroupSettings, initialRebalanceDelayMs: 0 });
    shard.useTopics({
      byName: (name: string) => (name === TOPIC.name ? TOPIC : undefined),
      byId: (id: string) => (id === TOPIC.id ? TOPIC : undefined),
      names: () => [TOPIC.name],
    } as never);
    return shard;
  };
  expectHonestShard(open, (driver) => {
    for (let index = 0; index < count; index++) fill(driver, nameOf(index));
  });
}

const commit = (groupId: string, partitions: readonly number[], metadata = '', producer?: object) => ({
  type: 'commitOffsets',
  groupId,
  memberId: '',
  generation: -1,
  producer,
  offsets: partitions.map((partition) => {
    return { topic: TOPIC.name, topicId: TOPIC.id, partition, offset: 2 ** 40, leaderEpoch: 1, metadata };
  }),
});

const client = () => ({
  clientId: nameOf(0),
  clientHost: copy('192.168.100.100'),
  rebalanceTimeoutMs: 60_000,
});

const join = (groupId: string, instanceId: string | undefined) => ({
  ...client(),
  type: 'join',
  groupId,
  memberId: '',
  newMemberId: nameOf(1),
  instanceId,
  sessionTimeoutMs: 45_000,
  protocolType: copy('connect'),
  protocols: ['range', 'sticky'].map((name) => ({ name: copy(name), metadata: new Uint8Array(100) })),
});

const heartbeat = (groupId: string, member: number, more: object = {}) => ({
  ...client(),
  type: 'consumerHeartbeat',
  groupId,
  memberId: nameOf(member),
  memberEpoch: 0,
  topics: [copy(TOPIC.name)],
  maxWaitMs: 0,
  mayDescribe: () => true,
  ...more,
});

const GROUPS: Readonly<Record<string, Parameters<typeof groups>>> = {
  'groups with one offset': [20_000, (driver, id) => driver.send(commit(id, [0]))],
  'groups with many offsets': [1_000, (driver, id) => driver.send(commit(id, PARTITIONS))],
  'offsets with metadata': [2_000, (driver, id) => driver.send(commit(id, [0], copy('€'.repeat(1_000))))],
  'offsets of open transactions': [
    500,
    (driver, id) => driver.send(commit(id, PARTITIONS, '', { producerId: 1_000, producerEpoch: 0 })),
  ],
  'unused member IDs': [5_000, (driver, id) => driver.send(join(id, undefined))],
  'classic groups': [
    3_000,
    (driver, groupId) => {
      const member = { memberId: nameOf(1), instanceId: nameOf(2) };
      driver.send(join(groupId, member.instanceId));
      const assignments = new Map([[member.memberId, new Uint8Array(300)]]);
      driver.send({ type: 'sync', groupId, ...member, generation: 1, assignments });
    },
  ],
  'consumer groups that have rebalanced often': [
    1_000,
    (driver, id) => {
      for (let member = 0; member < 5; member++)
        for (const memberEpoch of [0, -1])
          driver.send(heartbeat(id, member, { memberEpoch, topics: ['none'] }));
    },
  ],
  'members of consumer groups': [
    300,
    (driver, id) => {
      for (let member = 0; member < 10; member++) driver.send(heartbeat(id, member, { topics: ['none'] }));
    },
  ],
  'assigned partitions': [
    500,
    (driver, id) => {
      driver.send(heartbeat(id, 0));
      const owned = new Set(PARTITIONS.map((partition) => copy(`${partition}:${TOPIC.id}`)));
      driver.send(heartbeat(id, 0, { memberEpoch: 2, topics: undefined, owned }));
    },
  ],
  'share groups': [
    2_000,
    (driver, id) => driver.send(heartbeat(id, 0, { isShare: true, rebalanceTimeoutMs: 0 })),
  ],
};

function transactions(count: number, partitions: readonly number[]) {
  const settings = { maxTimeoutMs: 60_000, canPrepare: false, preparedMaxAgeMs: 1, expirationMs: 1 };
  const events = { onDecided: () => undefined, onAbandoned: () => undefined };
  const open = () => new TransactionShard({ ...settings, maxRecordsPerWrite: 1 }, events);
  expectHonestShard(open, (driver) => {
    for (let index = 0; index < count; index++) {
      const transactionalId = nameOf(index);
      driver.send({ type: 'initProducerId', transactionalId, timeoutMs: 60_000, newProducerId: index });
      if (partitions.length === 0) continue;
      driver.send({
        type: 'addPartitions',
        transactionalId,
        producerId: index,
        producerEpoch: 0,
        clientVersion: 2,
        partitions: partitions.map((partition) => ({ topic: TOPIC.name, partition })),
      });
    }
  });
}

function schedules(destinations: number, requestOf: (index: number) => object, requests = 1) {
  const settings = { aheadMs: 0, maxDeliveryBytes: 1, maxDeliveryRecords: 1 };
  const events = { onDeliver: () => undefined, onRecurringDue: () => undefined };
  expectHonestShard(
    () => new ScheduleShard(settings, events),
    (driver) => {
      for (let partition = 0; partition < destinations; partition++)
        for (let index = 0; index < requests; index++)
          driver.send({ ...requestOf(index), destination: { topicId: TOPIC.id, partition } });
    },
  );
}

const accept = (count: number) => ({
  type: 'accept',
  records: Array.from({ length: count }, (_, offset) => {
    return {
      offset,
      source: { offset, leaderEpoch: 0 },
      dueMs: 2 * TIME.timestampMs,
      payload: new Uint8Array(1),
    };
  }),
});

function metadata(count: number, recordsOf: (index: number) => readonly object[]) {
  const records = Array.from({ length: count }, (_, index) => recordsOf(index)).flatMap((each) =>
    each.map((record) => {
      const decoded = decodeMetadataRecord(encodeMetadataRecord(record as MetadataRecord));
      if (!decoded.ok) throw new Error(decoded.message);
      return decoded.record;
    }),
  );
  const image = applyRecords(MetadataImage.empty(), records, 0);
  return { image, sizeBytes: new ImageSize().metadataBytes(image) };
}

describe('the price covers the memory @extended', () => {
  for (const [name, load] of Object.entries(GROUPS)) it(`of ${name}`, () => groups(...load));
  it('of transactional IDs', () => transactions(20_000, []));
  it('of open transactions', () => transactions(3_000, PARTITIONS));
  it('of partitions with one scheduled record', () => schedules(3_000, () => accept(1)));
  it('of scheduled records', () => schedules(100, () => accept(1_100)));
  it('of recurring records', () => {
    const repeat = { type: 'repeat', expression: '0 0 * * *', timeZone: 'UTC', payload: new Uint8Array(1) };
    const owner = { principal: 'User:reports', host: '192.168.100.100', clientId: 'reports' };
    schedules(100, (index) => ({ ...repeat, name: nameOf(index), owner }), 60);
  });
  it('of topics', () =>
    expectHonest(() =>
      metadata(5_000, (index) => {
        const [topicId, brokers] = [topicIdOf(index), [1, 2, 3]];
        const state = { replicas: brokers, isr: brokers, leader: 1, leaderEpoch: 0, partitionEpoch: 0 };
        return [
          { type: 'topic', topicId, name: nameOf(index) },
          ...[0, 1, 2].map((partition) => ({ type: 'partition', topicId, partition, ...state })),
        ];
      }),
    ));
  it('of bindings', () => {
    const value = {
      type: 'topic',
      expression: 'orders.*',
      addedBy: '',
      from: { leaderEpochs: [0], offsets: [0] },
    };
    expectHonest(() =>
      metadata(10_000, (index) => [
        { type: 'binding', topicId: TOPIC.id, groupId: nameOf(index), id: 'a', value },
      ]),
    );
  });
  it('of the settings of groups', () =>
    expectHonest(() =>
      metadata(20_000, (index) => [
        {
          type: 'groupConfig',
          groupId: nameOf(index),
          name: 'share.isolation.level',
          value: 'read_committed',
        },
      ]),
    ));
});
