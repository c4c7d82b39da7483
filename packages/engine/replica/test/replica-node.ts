// The partitions of one node on a simulated disk. The test changes the metadata image record by record.

import { ListeningClock } from '@tidemark/async';
import { brokerConfigs, resolveConfig, topicConfigOf } from '@tidemark/config';
import {
  applyRecords,
  MetadataImage,
  type ControllerCommand,
  type MetadataRecord,
  type ResponseTo,
} from '@tidemark/controller';
import {
  topicIdFromBytes,
  failure,
  type BrokerEpoch,
  type BrokerId,
  type Failure,
  type IsolationLevel,
  type LeaderEpoch,
  type Network,
  type NodeId,
  type Offset,
  type PartitionEpoch,
  type PartitionIndex,
  type TopicId,
  type TopicName,
} from '@tidemark/core';
import { LogManager } from '@tidemark/log';
import { PeerRouter, peerChannels } from '@tidemark/quorum';
import { BatchBuilder, type Codecs } from '@tidemark/record';
import {
  ReplicaManager,
  topicSettings,
  type AcksLevel,
  type ReplicaFetchResult,
  type FetchPartition,
  type PartitionAddress,
  type ProduceFeatures,
  type ProduceOutcome,
  type ProducePath,
  type ReplicaLimits,
  type ReplicaManagerOptions,
  type ReplicationSettings,
} from '@tidemark/replica';
import { SimClock, simCodecs, SimDisk, SimNetwork, SimPrng } from '@tidemark/simulation';

export const SELF = 1 as BrokerId;
const MIB = 1024 * 1024;
const limits: ReplicaLimits = {
  maxFetchBytes: 8 * MIB,
  maxInflatedBatchBytes: MIB,
  maxBatchesPerPartition: 100,
  maxWaitingFetches: 3,
  maxPartitionsPerStream: 10,
};
const resolved = resolveConfig(brokerConfigs, {});
if (!resolved.ok) throw new Error('the defaults are a valid configuration');
export const { config } = resolved;

export const REPLICATION: ReplicationSettings = {
  lagTimeMaxMs: 30_000,
  fetchMaxBytes: MIB,
  responseMaxBytes: 4 * MIB,
  windowBytes: 16 * MIB,
  keepAliveMs: 500,
  backoffMs: 1_000,
  purgeWaitMs: 7 * 86_400_000,
  requestTimeoutMs: 2_000,
};

export const codecs: Codecs = simCodecs;

export function batch(...values: string[]): Uint8Array {
  const builder = new BatchBuilder({ capacityBytes: 64 });
  for (const value of values) builder.append(1_800_000_000_000, null, new TextEncoder().encode(value));
  return builder.build().slice();
}

export interface TopicPlan {
  readonly partitions?: number;
  readonly replicas?: readonly number[];
  readonly isr?: readonly number[];
  readonly configs?: Readonly<Record<string, string>>;
}

/** For a node that is one of several. */
export interface NodePlace {
  readonly self: BrokerId;
  readonly clock: SimClock;
  readonly network: SimNetwork;
  readonly overrides: () => Partial<ReplicaManagerOptions>;
}

export class ReplicaNode {
  readonly clock: SimClock;
  disk: SimDisk;
  readonly errors: string[] = [];
  /**
   * Commands submitted to the controller. It rejects all of them, except reports of offline replicas and
   * missed deletions if `takesReports` is set.
   */
  readonly submitted: ControllerCommand[] = [];
  readonly #network: SimNetwork;
  readonly #place: NodePlace | undefined;
  #joined: Network | undefined;
  isIsolated = false;
  takesReports = false;
  /** Number of writes that failed because the disk was full. */
  diskFullCount = 0;
  /** The machine has crashed. Errors of its remaining operations are ignored. */
  isDead = false;
  /** Called when the broker makes sure that its metadata is current. */
  catchUp = (): Failure | undefined => undefined;
  image = MetadataImage.empty();
  readonly #listeners = new Set<(image: MetadataImage, previous: MetadataImage) => void>();
  #logManager: LogManager | undefined;
  #replicas: ReplicaManager | undefined;
  #producePath: ProducePath | undefined;
  /** They accept everything. A test can replace their methods at any time. */
  readonly features: ProduceFeatures = {
    storage: { checkStorage: () => undefined },
    recordIds: { load: () => undefined, findRepeated: () => [], offsetOf: () => undefined },
    jobIds: {
      checkIds: () => undefined,
      claimant: () => ({
        acquire: () => Promise.resolve({ duplicates: [], check: () => undefined }),
        release: () => undefined,
      }),
    },
    checkForwarding: () => undefined,
    schedules: { count: () => undefined, check: () => undefined },
    transactions: { join: () => Promise.resolve(undefined) },
    backlog: { check: () => undefined },
  };

  constructor(place?: NodePlace) {
    this.#place = place;
    this.clock = place?.clock ?? new SimClock({ wallMs: 1_800_000_000_000 });
    this.disk = new SimDisk({ clock: this.clock });
    this.#network = place?.network ?? new SimNetwork({ clock: this.clock, prng: new SimPrng(1) });
  }

  /** Hook for subclasses that follow leaderships. */
  protected beforeStart(): void {
    // Nothing to do by default.
  }

  static async start(): Promise<ReplicaNode> {
    const node = new ReplicaNode();
    await node.open();
    return node;
  }

  get replicas(): ReplicaManager {
    return this.#replicas!;
  }

  get producePath(): ProducePath {
    return this.#producePath!;
  }

  /** Opens the log folder and the partitions assigned to this node. */
  async open(): Promise<void> {
    const { clock, disk } = this;
    const self = this.#place?.self ?? SELF;
    const opening = async (): Promise<void> => {
      const onOffline = (cause: unknown): void => {
        if (!this.isDead) throw cause;
      };
      const logManager = await LogManager.open({
        disk,
        clock,
        prng: new SimPrng(1),
        directory: 'data',
        onOffline,
        onDiskFull: () => (this.diskFullCount += 1),
      });
      this.#logManager = logManager;
      this.#replicas = new ReplicaManager({
        self,
        brokerEpoch: 1 as BrokerEpoch,
        clock,
        peers: new PeerRouter((this.#joined = this.#network.join(self as number as NodeId))).channel(
          peerChannels.replica,
        ),
        requests: { call: () => Promise.resolve(failure('NETWORK_EXCEPTION')), serve: () => undefined },
        replication: REPLICATION,
        submit: (command) => {
          this.submitted.push(command);
          const isTaken =
            this.takesReports && ['reportOfflineReplicas', 'reportMissedDeletion'].includes(command.type);
          // The compiler cannot infer the response type of this command.
          const taken = { changed: 0 } as ResponseTo<typeof command>;
          return Promise.resolve(isTaken ? taken : failure('NOT_CONTROLLER'));
        },
        listening: new ListeningClock(this.clock),
        isIsolated: () => this.isIsolated,
        isCutOff: () => this.isIsolated,
        readBarrier: () => Promise.resolve(this.catchUp() ?? { ok: true }),
        logManager,
        metadata: this,
        codecs,
        settings: (image, topic) =>
          topicSettings(topicConfigOf(config, image.topicConfigs(topic)), 86_400_000),
        throttle: () => ({ leaderBytesPerSecond: Infinity, followerBytesPerSecond: Infinity }),
        limits,
        intervals: { retentionMs: 300_000, cleanMs: 15_000, checkpointMs: 60_000, highWatermarkMs: 5_000 },
        onError: (cause, doing) => this.errors.push(`${doing}: ${String(cause)}`),
        ...this.#place?.overrides(),
      });
      this.beforeStart();
      this.#producePath = this.#replicas.createProducePath(this.features);
      await this.#replicas.start();
    };
    await clock.settle(opening());
  }

  async close(): Promise<void> {
    await this.clock.settle(this.replicas.close().then(() => this.#logManager!.close()));
    await this.#joined?.close();
  }

  onImage(listener: (image: MetadataImage, previous: MetadataImage) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  change(...records: MetadataRecord[]): void {
    const previous = this.image;
    this.image = applyRecords(previous, records, previous.offset + 1);
    for (const listener of this.#listeners) listener(this.image, previous);
  }

  /** Creates a topic led by this node. Resolves when its logs are open. */
  async createTopic(name: string, plan: TopicPlan = {}): Promise<TopicId> {
    // The id is derived from the record's offset, so a recreated topic gets a new id.
    const id = new Uint8Array(16).fill(1);
    new DataView(id.buffer).setInt32(0, this.image.offset + 2);
    const topicId = topicIdFromBytes(id);
    const replicas = (plan.replicas ?? [1]) as BrokerId[];
    const partitions = Array.from({ length: plan.partitions ?? 1 }, (_, index): MetadataRecord => ({
      type: 'partition',
      topicId,
      partition: index as PartitionIndex,
      replicas,
      isr: (plan.isr ?? replicas) as BrokerId[],
      leader: SELF,
      leaderEpoch: 4 as LeaderEpoch,
      partitionEpoch: 0 as PartitionEpoch,
    }));
    const configs = Object.entries(plan.configs ?? {}).map(([key, value]): MetadataRecord => ({
      type: 'topicConfig',
      topicId,
      name: key,
      value,
    }));
    this.change({ type: 'topic', topicId, name: name as TopicName }, ...partitions, ...configs);
    await this.clock.settle(this.replicas.whenHosted(topicId));
    return topicId;
  }

  async produce(
    topic: string,
    bytes: Uint8Array,
    acks: AcksLevel = 'all',
    timeoutMs = 30_000,
  ): Promise<ProduceOutcome> {
    return this.clock.settle(this.begin(topic, bytes, acks, timeoutMs));
  }

  /** Appends immediately. The promise resolves as the clock advances. */
  async begin(
    topic: string,
    bytes: Uint8Array,
    acks: AcksLevel = 'all',
    timeoutMs = 30_000,
  ): Promise<ProduceOutcome> {
    const partitions = [{ address: at(topic), currentLeaderEpoch: undefined, bytes }];
    const { outcomes } = this.producePath.produce({ acks, timeoutMs, partitions });
    return (await outcomes)[0]!;
  }

  /** Appends a transactional batch. The promise resolves as the clock advances. */
  async beginTransactional(
    topic: string,
    bytes: Uint8Array,
    {
      transactionalId = 'tx',
      supportsJoin = true,
    }: { transactionalId?: string; supportsJoin?: boolean } = {},
  ): Promise<ProduceOutcome> {
    const partitions = [{ address: at(topic), currentLeaderEpoch: undefined, bytes }];
    const transaction = { transactionalId, supportsJoin };
    const production = this.producePath.produce({
      acks: 'all',
      timeoutMs: 30_000,
      partitions,
      ...transaction,
    });
    return (await production.outcomes)[0]!;
  }

  /** Starts a long poll. The promise resolves as the clock advances. Releases the response memory. */
  async poll(
    partitions: readonly FetchPartition[],
    maxWaitMs: number,
    minBytes = 1,
    isolationLevel?: IsolationLevel,
  ): Promise<ReplicaFetchResult> {
    const request = { maxWaitMs, minBytes, maxBytes: MIB, partitions, isolationLevel };
    const { response } = this.replicas.fetch(request);
    const fetched = await response;
    if (!('outcomes' in fetched)) throw new Error(fetched.message);
    return fetched;
  }
}

export function at(topic: string, partition = 0): PartitionAddress {
  return { topic: topic as TopicName, topicId: undefined, partition: partition as PartitionIndex };
}

export function from(topic: string, offset = 0, partition = 0): FetchPartition {
  const fetchOffset = offset as Offset;
  return { address: at(topic, partition), currentLeaderEpoch: undefined, fetchOffset, maxBytes: MIB };
}
