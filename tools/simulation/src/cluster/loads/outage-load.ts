// The workload of runs with long outages. Everything that can expire does so within about a second:
// tombstones and markers, records, producer IDs, transactional IDs and committed offsets. Clients write,
// delete and abort records in two compacted topics, and leave groups and transactional IDs behind to expire.
// `TableChecks` compares the replicas afterwards.

import { NO_LIMIT } from '@tidemark/config';
import {
  type Failure,
  OFFSETS_TOPIC,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
  type TopicId,
  type TopicName,
  TRANSACTIONS_TOPIC,
} from '@tidemark/core';
import { type Generation, type GroupId, NO_MEMBER_ID } from '@tidemark/group';
import type { LogConfig } from '@tidemark/log';
import { BatchBuilder, type BuildOptions, readBatchHeader } from '@tidemark/record';
import type { ProducePath, ReplicaManager, TransactionPartition } from '@tidemark/replica';
import type { TransactionalId } from '@tidemark/transaction';
import type { SimPrng } from '../../ports/sim-prng.ts';
import { partitionStatesOf, RECORD_TOPIC } from '../checkers/replica-checks.ts';
import { ABORTED_VALUE, EXPIRING_TABLE_TOPIC, TABLE_TOPIC, TableChecks } from '../checkers/table-checks.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import { leaderOf } from './record-client.ts';
import { tryCreateTopic } from './try-create-topic.ts';

export interface OutageLoadOptions {
  /** Average time between two records for a topic in milliseconds. */
  readonly pauseMs: number;
}

/**
 * The expiry time of producer IDs, transactional IDs and offsets, and how often brokers check it, in
 * milliseconds.
 */
export const outageExpiry = { afterMs: 700, checkMs: 300 };

const COMPACTED: Partial<LogConfig> = {
  cleanupPolicy: 'compact',
  retentionMs: NO_LIMIT,
  segmentMs: 200,
  minCleanableDirtyRatio: 0,
  deleteRetentionMs: 100,
  producerIdExpirationMs: outageExpiry.afterMs,
};
const logConfigs: Readonly<Record<string, Partial<LogConfig>>> = {
  [TABLE_TOPIC]: COMPACTED,
  [EXPIRING_TABLE_TOPIC]: { ...COMPACTED, cleanupPolicy: 'compact,delete', retentionMs: 2_000 },
  [OFFSETS_TOPIC]: COMPACTED,
  [TRANSACTIONS_TOPIC]: COMPACTED,
};

/** How the log of a topic differs in a run with this workload. */
export const outageLogConfig = (topic: string): Partial<LogConfig> | undefined => logConfigs[topic];

const TIMEOUT_MS = 400;
/**
 * Keys that are written again and again, so that compaction leaves gaps, and committed transactions lose all
 * their records.
 */
const HOT_KEYS = 3;
/** Above the IDs that the cluster hands out. */
const FIRST_PRODUCER_ID = 1_000_000;

interface Leader {
  readonly replicas: ReplicaManager;
  readonly producePath: ProducePath;
  readonly address: TransactionPartition;
}

export class OutageLoad {
  readonly #world: SimWorld;
  readonly #pauseMs: number;
  readonly #prng: SimPrng;
  readonly #checks: TableChecks;
  readonly #builder = new BatchBuilder({ capacityBytes: 256 });
  /** The keys of each topic whose value is acknowledged and that are not being deleted. */
  readonly #deletable = new Map([TABLE_TOPIC, EXPIRING_TABLE_TOPIC].map((topic) => [topic, [] as string[]]));
  #count = 0;
  #openTransactions = 0;
  #isStopped = false;

  constructor(world: SimWorld, { pauseMs }: OutageLoadOptions, prng: SimPrng) {
    this.#world = world;
    this.#pauseMs = pauseMs;
    this.#prng = prng;
    this.#checks = new TableChecks(world, Object.keys(logConfigs));
  }

  start(): void {
    this.#create(TRANSACTIONS_TOPIC);
    for (const topic of this.#deletable.keys()) {
      this.#create(topic);
      this.#repeat(this.#pauseMs, () => this.#write(topic));
      this.#transact(topic, this.#newProducerId());
    }
    this.#repeat(3 * this.#pauseMs, () => this.#leaveState());
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** What the run still waits for. Reading this starts the next check. */
  get missing(): string | undefined {
    return this.#openTransactions > 0 ? 'the markers of all transactions' : this.#checks.missing;
  }

  #create(topic: string): void {
    const { clock, hosts } = this.#world;
    const { node } = hosts[this.#prng.below(hosts.length)]!;
    const again = (): void => void clock.after(50, () => this.#create(topic));
    if (this.#isStopped || partitionStatesOf(this.#world, topic).length > 0) return;
    if (node?.holdsRecords !== true) again();
    else tryCreateTopic(clock, node, topic, 1, again);
  }

  #repeat(pauseMs: number, work: () => void): void {
    this.#world.clock.after(this.#prng.below(2 * pauseMs), () => {
      if (this.#isStopped) return;
      work();
      this.#repeat(pauseMs, work);
    });
  }

  /** Except for the hot ones, a key is written once and deleted at most once. No request is repeated. */
  #write(topic: string): void {
    const leader = this.#leaderOf(topic);
    if (leader === undefined) return;
    const deletable = this.#deletable.get(topic)!;
    if (this.#prng.chance(3)) this.#produce(leader, this.#hotKey(), `${++this.#count}`, () => undefined);
    else if (this.#prng.chance(2) && deletable.length > 3) {
      const [key] = deletable.splice(this.#prng.below(deletable.length), 1) as [string];
      this.#checks.deleting(topic, key);
      this.#produce(leader, key, null, () => this.#checks.deleted(topic, key));
    } else {
      const key = `key-${++this.#count}`;
      this.#produce(leader, key, 'value', () => {
        deletable.push(key);
        this.#checks.written(topic, key);
      });
    }
  }

  #produce(
    { producePath, address }: Leader,
    key: string,
    value: string | null,
    onAcknowledged: () => void,
  ): void {
    const partitions = [{ address, currentLeaderEpoch: undefined, bytes: this.#batch(key, value) }];
    void producePath
      .produce({ acks: 'all', timeoutMs: TIMEOUT_MS, partitions })
      .outcomes.then(([outcome]) => {
        if (outcome!.failure === undefined) onAcknowledged();
      });
  }

  /**
   * One transaction after another. This takes the part of the coordinator, so that the outcome is known when
   * the record is written.
   */
  #transact(topic: string, producerId: ProducerId): void {
    if (this.#isStopped) return;
    const { clock } = this.#world;
    const committed = this.#prng.chance(2);
    const producer = { producerId, producerEpoch: 0 as ProducerEpoch };
    const key = committed && this.#prng.chance(2) ? this.#hotKey() : `key-${++this.#count}`;
    const partition = this.#leaderOf(topic)?.replicas.partition(topic, 0 as PartitionIndex);
    if (partition?.isLeader !== true) {
      clock.after(this.#pauseMs, () => this.#transact(topic, producerId));
      return;
    }
    const bytes = this.#batch(key, committed ? 'committed' : ABORTED_VALUE, {
      ...producer,
      isTransactional: true,
    });
    partition.append(bytes, [{ at: 0, ...readBatchHeader(bytes) }]);
    this.#openTransactions += 1;
    const marker = { ...producer, committed, coordinatorEpoch: 0, transactionVersion: 0 } as const;
    let isEnded = false;
    const onMarker = (failed: Failure | undefined): void => {
      if (failed !== undefined || isEnded) return;
      isEnded = true;
      this.#openTransactions -= 1;
      this.#transact(topic, this.#prng.chance(4) ? this.#newProducerId() : producerId);
    };
    const end = (): void => {
      if (isEnded) return;
      const leader = this.#leaderOf(topic);
      void leader?.replicas.appendMarker(leader.address, marker, TIMEOUT_MS).then(onMarker);
      clock.after(TIMEOUT_MS / 2, end);
    };
    clock.after(this.#prng.below(8 * this.#pauseMs), end);
  }

  /**
   * Commits an offset for a new group and initializes a new transactional ID. Only their coordinators accept
   * that.
   */
  #leaveState(): void {
    const name = `idle-${++this.#count}`;
    const newProducerId = this.#newProducerId();
    for (const { node, isPaused } of this.#world.hosts) {
      const broker = node?.serving?.node.broker;
      if (broker === undefined || isPaused) continue;
      broker.groups.send<'commitOffsets'>({
        type: 'commitOffsets',
        groupId: name as GroupId,
        memberId: NO_MEMBER_ID,
        instanceId: undefined,
        generation: -1 as Generation,
        offsets: [
          {
            topic: RECORD_TOPIC,
            partition: 0 as PartitionIndex,
            offset: 0,
            leaderEpoch: -1,
            metadata: '',
          },
        ],
      });
      broker.transactions.send<'initProducerId'>({
        type: 'initProducerId',
        transactionalId: name as TransactionalId,
        timeoutMs: TIMEOUT_MS,
        expected: undefined,
        newProducerId,
      });
    }
  }

  #leaderOf(topic: string): Leader | undefined {
    const found = leaderOf(this.#world, topic, 0, this.#prng);
    const replicas = found?.host.node?.replicas;
    if (found === undefined || replicas === undefined || found.host.isPaused) return undefined;
    const topicId = found.place.topicId as TopicId;
    return {
      replicas,
      producePath: found.host.node!.producePath!,
      address: { topic: topic as TopicName, topicId, partition: 0 as PartitionIndex },
    };
  }

  /** Without a timestamp, so that jumps of wall clocks do not get it rejected. */
  #batch(key: string, value: string | null, options?: BuildOptions): Uint8Array {
    this.#builder.reset();
    this.#builder.append(-1, Buffer.from(key), value === null ? null : Buffer.from(value));
    return this.#builder.build(options).slice();
  }

  #hotKey(): string {
    return `hot-${this.#prng.below(HOT_KEYS)}`;
  }

  #newProducerId(): ProducerId {
    return (FIRST_PRODUCER_ID + ++this.#count) as ProducerId;
  }
}
