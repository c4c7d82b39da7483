// Four brokers with one partition, on simulated disks and a simulated network. The test takes the part of the
// controller, which accepts every change of the in-sync replicas.

import { expect } from 'chai';
import type {
  AlterPartitionCommand,
  MetadataRecord,
  PartitionImage,
  ReportMissedDeletionCommand,
} from '@tidemark/controller';
import {
  failure,
  topicIdFromBytes,
  type BrokerEpoch,
  type BrokerId,
  type LeaderEpoch,
  type Offset,
  type PartitionEpoch,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
  type TopicName,
} from '@tidemark/core';
import { AbortedFilter, BatchBuilder, readBatchHeader, RecordCursor } from '@tidemark/record';
import type { ReplicaManagerOptions } from '@tidemark/replica';
import { SimClock, SimNetwork, SimPrng } from '@tidemark/simulation';
import type { Partition } from '../src/partition.ts';
import { codecs, ReplicaNode, REPLICATION } from './replica-node.ts';

const TOPIC = 'table' as TopicName;
const topicId = topicIdFromBytes(new Uint8Array(16).fill(7));
const partition = 0 as PartitionIndex;
const PRODUCER = { producerId: 7 as ProducerId, producerEpoch: 0 as ProducerEpoch };
const STEP_MS = 1_000;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

export interface ClusterPlan {
  /** How long tombstones and markers are kept for an absent replica. */
  readonly purgeWaitMs: number;
  readonly readsFromLeaderOnly?: boolean;
  readonly configs: Readonly<Record<string, string>>;
}

export class ReplicaCluster {
  readonly clock = new SimClock({ wallMs: 1_800_000_000_000 });
  /**
   * `leader.replication.throttled.rate`. Applies to brokers that start afterwards, and at `applyThrottle`.
   */
  throttle = Infinity;
  readonly #nodes = new Map<number, ReplicaNode>();
  readonly #epochs = new Map<number, BrokerEpoch>();
  readonly #running = new Set<number>();
  #fillers = 0;

  private constructor({ purgeWaitMs, readsFromLeaderOnly = false }: ClusterPlan) {
    const { clock } = this;
    const network = new SimNetwork({ clock, prng: new SimPrng(1) });
    for (const self of [1, 2, 3, 4] as BrokerId[]) {
      const overrides = (): Partial<ReplicaManagerOptions> => ({
        brokerEpoch: this.#epochs.get(self)!,
        // One batch per read, so that a copy has many steps.
        replication: { ...REPLICATION, fetchMaxBytes: 1, backoffMs: 100, purgeWaitMs, readsFromLeaderOnly },
        intervals: { retentionMs: 500, cleanMs: 300, checkpointMs: 300, highWatermarkMs: 300 },
        throttle: () => ({ leaderBytesPerSecond: this.throttle, followerBytesPerSecond: Infinity }),
        submit: ((command: AlterPartitionCommand | ReportMissedDeletionCommand) =>
          Promise.resolve(
            command.type === 'reportMissedDeletion' ? {} : this.#alter(command),
          )) as ReplicaManagerOptions['submit'],
      });
      this.#nodes.set(self, new ReplicaNode({ self, clock, network, overrides }));
    }
  }

  /** The partition is on brokers 1, 2 and 3, and broker 1 leads. */
  static async start(plan: ClusterPlan): Promise<ReplicaCluster> {
    const cluster = new ReplicaCluster(plan);
    for (const id of cluster.#nodes.keys()) await cluster.start(id);
    const replicas = [1, 2, 3] as BrokerId[];
    const epochs = { leaderEpoch: 0 as LeaderEpoch, partitionEpoch: 0 as PartitionEpoch };
    cluster.#change(
      { type: 'topic', topicId, name: TOPIC },
      { type: 'partition', topicId, partition, replicas, leader: replicas[0]!, ...epochs },
      ...Object.entries(plan.configs).map(([name, value]): MetadataRecord => ({
        type: 'topicConfig',
        topicId,
        name,
        value,
      })),
    );
    await cluster.clock.advance(STEP_MS);
    return cluster;
  }

  node(id: number): ReplicaNode {
    return this.#nodes.get(id)!;
  }

  replica(id: number): Partition {
    return this.node(id).replicas.partition(TOPIC, partition)!;
  }

  get image(): PartitionImage {
    return this.node(1).image.topicById(topicId)!.partitions[0]!;
  }

  /** How often the broker has deleted its log to copy it again. */
  copies(id: number): number {
    return this.node(id).errors.filter((error) => error.includes('copied again')).length;
  }

  async start(id: number): Promise<void> {
    const brokerEpoch = (this.node(1).image.offset + 1) as BrokerEpoch;
    this.#epochs.set(id, brokerEpoch);
    this.#change({
      type: 'registerBroker',
      brokerId: id as BrokerId,
      brokerEpoch,
      incarnationId: topicId,
      endpoints: [],
      rack: `zone-${id}`,
      fenced: false,
      directoryId: '',
    });
    await this.node(id).open();
    this.#running.add(id);
  }

  async stop(id: number): Promise<void> {
    this.#running.delete(id);
    await this.node(id).close();
    this.fence(id, true);
    this.alter({ isr: this.image.isr.filter((each) => each !== id) });
  }

  fence(id: number, fenced: boolean): void {
    const brokerEpoch = this.#epochs.get(id)!;
    this.#change({ type: 'brokerChange', brokerId: id as BrokerId, brokerEpoch, fenced });
  }

  async close(): Promise<void> {
    for (const id of this.#running) await this.node(id).close();
  }

  /** A `leader` begins a new leader epoch. */
  alter(change: { readonly replicas?: number[]; readonly isr?: number[]; readonly leader?: number }): void {
    this.#change({ type: 'partitionChange', topicId, partition, ...(change as object) });
  }

  applyThrottle(bytesPerSecond: number): void {
    this.throttle = bytesPerSecond;
    const name = 'leader.replication.throttled.rate';
    this.#change({
      type: 'brokerConfig',
      brokerId: null,
      name,
      value: `${Math.min(bytesPerSecond, 2 ** 40)}`,
    });
  }

  async inSync(id: number): Promise<void> {
    for (let left = 60; left > 0 && !this.image.isr.includes(id as BrokerId); left--) {
      await this.clock.advance(STEP_MS);
    }
    expect(this.image.isr).to.include(id);
    // The follower learns the high watermark a little later.
    await this.clock.advance(STEP_MS);
  }

  /** Appends at the leader without waiting. A transaction stays open until `end`. */
  append(key: string, value: string | null, { isTransactional = false } = {}): void {
    const builder = new BatchBuilder({ capacityBytes: 128 });
    builder.append(this.clock.wallMs(), encoder.encode(key), value === null ? null : encoder.encode(value));
    const bytes = builder.build(isTransactional ? { ...PRODUCER, isTransactional } : {}).slice();
    const appended = this.replica(this.image.leader).append(bytes, [{ at: 0, ...readBatchHeader(bytes) }]);
    expect(appended.ok).to.equal(true);
  }

  async write(...record: Parameters<ReplicaCluster['append']>): Promise<void> {
    this.append(...record);
    await this.clock.advance(100);
  }

  async end(outcome: 'abort' | 'commit'): Promise<void> {
    const committed = outcome === 'commit';
    const marker = { ...PRODUCER, coordinatorEpoch: 0, transactionVersion: 0, committed } as const;
    expect(this.replica(this.image.leader).appendMarker(marker).ok).to.equal(true);
    await this.clock.advance(100);
  }

  /** Writes a record with the key `filler` every second, so that the cleaners run. */
  async work(seconds: number): Promise<void> {
    for (let left = seconds; left > 0; left--) {
      this.append('filler', `${this.#fillers++}`);
      await this.clock.advance(STEP_MS);
    }
  }

  /**
   * What a consumer with `read_committed` would get from this replica, as "key=value", without the fillers.
   */
  async records(id: number): Promise<readonly string[]> {
    const { log, lastStableOffset: upTo, highWatermark } = this.replica(id);
    expect(upTo, `the last stable offset on broker ${id}`).to.equal(highWatermark);
    const records: string[] = [];
    const cursor = new RecordCursor({ codecs });
    for (let offset: Offset = log.logStartOffset; offset < upTo;) {
      const reading = log.readCommitted(offset, { maxBytes: 10_000, upTo, atLeastOne: true });
      const read = await this.clock.settle(Promise.resolve(reading));
      if (!read.ok) throw new Error(read.message);
      if (read.sizeBytes === 0) break;
      const filter = new AbortedFilter(read.aborted);
      for (const part of read.parts) {
        cursor.load(part, offset, filter);
        while (cursor.next()) {
          const value = cursor.value();
          records.push(`${decoder.decode(cursor.key())}=${value === null ? 'null' : decoder.decode(value)}`);
        }
      }
      offset = read.nextOffset;
    }
    return records.filter((record) => !record.startsWith('filler='));
  }

  #alter({ partitions: [proposal] }: AlterPartitionCommand): object {
    if (proposal?.partitionEpoch !== this.image.partitionEpoch) {
      return { partitions: [failure('INVALID_UPDATE_VERSION')] };
    }
    this.alter({ isr: proposal.newIsr.map(({ brokerId }) => brokerId) });
    return { partitions: [{ ok: true, ...this.image }] };
  }

  #change(...records: MetadataRecord[]): void {
    for (const node of this.#nodes.values()) node.change(...records);
  }
}
