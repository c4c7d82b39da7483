// Whole nodes on simulated ports, which share a simulated bucket. The tests use partition 0 of the topic `t`.

import { expect } from 'chai';
import { brokerConfigs, resolveConfig } from '@tidemark/config';
import {
  BufferPool,
  type Failure,
  isFailure,
  type IsolationLevel,
  type NodeId,
  type Offset,
  type PartitionIndex,
  type TopicName,
} from '@tidemark/core';
import { nodeSettings, openNode, withConstants, type OpenBroker, type OpenNode } from '@tidemark/node';
import { BatchBuilder, RecordCursor, type Codecs } from '@tidemark/record';
import {
  deliverableBatches,
  type FetchOutcome,
  type OffsetQuery,
  type Partition,
  type PartitionAddress,
} from '@tidemark/replica';
import {
  SimClock,
  SimDisk,
  SimKeyValueStore,
  SimNetwork,
  SimObjectStore,
  SimPrng,
  withSmallReserve,
} from '@tidemark/simulation';
import {
  decodeObject,
  manifestCodec,
  markerKey,
  pageCodec,
  takeOverCommits,
  type Extent,
  type TieringProblem,
} from '../src/index.ts';

export type Settings = Readonly<Record<string, string | number | boolean>>;

interface ProduceOptions {
  readonly address?: PartitionAddress;
  readonly timestampOf?: (value: number) => number;
  readonly build?: Parameters<BatchBuilder['build']>[0];
  readonly transactionalId?: string;
  readonly valueBytes?: number;
}

const codecs = {} as Codecs;
const noClients = { stop: () => undefined, drained: () => Promise.resolve() };
const TIMEOUT_MS = 5_000;
export const CLEANUP_DELAY_MS = 6_000;

const BROKER: Settings = {
  'cluster.id': 'test',
  'remote.log.storage.url': 's3://simulated',
  'remote.log.manager.task.interval.ms': 100,
  'remote.log.cleanup.delay.ms': CLEANUP_DELAY_MS,
  'log.retention.check.interval.ms': 200,
  'log.segment.delete.delay.ms': 200,
  'broker.unreachable.timeout.ms': 0,
};
/** Records are only in the store a second after their append. */
export const TIERED: Settings = {
  'remote.storage.enable': true,
  'local.retention.ms': 200,
  'retention.ms': -1,
};

export const addressOf = (topic = 't', partition = 0): PartitionAddress => ({
  topic: topic as TopicName,
  topicId: undefined,
  partition: partition as PartitionIndex,
});
export const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from }, (_, at) => from + at);
const entries = (settings: Settings) =>
  Object.entries(settings).map(([name, value]) => [name, String(value)] as const);

export class TieredCluster {
  readonly clock: SimClock;
  readonly store: SimObjectStore;
  readonly network: SimNetwork;
  readonly nodes = new Map<number, OpenNode>();
  /** A change of these sizes applies to the nodes that are started afterwards. */
  sizes = { objectBytes: 2_048, blockBytes: 256 };
  readonly #disks = new Map<number, { readonly disk: SimDisk; readonly metadata: SimKeyValueStore }>();
  readonly #settings: Settings;
  #starts: number;

  private constructor(settings: Settings, beside?: TieredCluster) {
    const clock = (this.clock = beside?.clock ?? new SimClock());
    this.store = beside?.store ?? new SimObjectStore({ clock, prng: new SimPrng(1), timeoutMs: 3_000 });
    this.network = new SimNetwork({ clock, prng: new SimPrng(2) });
    // Each cluster needs its own random numbers.
    this.#starts = Math.floor(beside?.clock.monotonicMs() ?? 0);
    this.#settings = settings;
  }

  /** Node 1 is the only controller. The cluster shares the clock and the bucket of `beside`. */
  static async start(count = 1, settings: Settings = {}, beside?: TieredCluster): Promise<TieredCluster> {
    const cluster = new TieredCluster(settings, beside);
    for (const id of range(1, count + 1)) await cluster.startNode(id);
    return cluster;
  }

  /** `differing` replaces settings of the cluster for this start. */
  async startNode(id: number, differing: Settings = {}): Promise<void> {
    const { clock } = this;
    const own = {
      'node.id': id,
      'broker.rack': `zone-${id}`,
      'controller.quorum.voters': '1@node-1:9291',
      'process.roles': id === 1 ? 'broker,controller' : 'broker',
    };
    const file = entries({ ...BROKER, ...own, ...this.#settings, ...differing })
      .map((entry) => entry.join('='))
      .join('\n');
    const resolved = resolveConfig(brokerConfigs, { file });
    if (!resolved.ok) expect.fail(JSON.stringify(resolved));
    const { disk, metadata } = this.#disks.get(id) ?? {
      disk: new SimDisk({ clock }),
      metadata: new SimKeyValueStore({ clock }),
    };
    this.#disks.set(id, { disk, metadata });
    const settings = withSmallReserve(nodeSettings(resolved.config));
    const opening = openNode(
      {
        clock,
        disk,
        codecs,
        prng: new SimPrng(++this.#starts),
        directory: '/data',
        buffers: new BufferPool({ minPooledBytes: 16, poison: true }),
        objectStore: this.store.client(),
        openStore: () => Promise.resolve(metadata),
        openNetwork: () => this.network.join(id as NodeId),
        advertised: [{ name: 'PEER', kind: 'PEER', host: `node-${id}`, port: 9291 }],
        log: { info: () => undefined, warn: () => undefined, error: () => undefined },
        failure: { isRaised: false, raise: (cause) => expect.fail(String((cause as Error).stack)) },
        observer: {},
      },
      withConstants(settings, { tiering: { ...this.sizes, extentsPerPage: 2 } }),
    );
    this.nodes.set(id, await clock.settle(opening));
  }

  async stopNode(id: number): Promise<void> {
    await this.clock.settle(this.nodes.get(id)!.close(noClients));
    this.nodes.delete(id);
    const { disk, metadata } = this.#disks.get(id)!;
    this.#disks.set(id, { disk, metadata: metadata.fork('all', new SimPrng(1), { clock: this.clock }) });
  }

  /** Copies the volumes of a stopped node. The result puts the copy back. */
  backUp(id: number): () => void {
    const { disk, metadata } = this.#disks.get(id)!;
    const how = ['all', new SimPrng(1), { clock: this.clock }] as const;
    const copy = { disk: disk.fork(...how), metadata: metadata.fork(...how) };
    return () => void this.#disks.set(id, copy);
  }

  /** Like `backUp`, but the result puts back only the metadata, as a recovery of the quorum can. */
  backUpMetadata(id: number): () => Promise<void> {
    const folder = '__cluster_metadata-0';
    const files = [...this.diskOf(id).contents()].filter(
      ([path]) => path.startsWith(folder) && !path.endsWith('/'),
    );
    const metadata = this.#disks.get(id)!.metadata.fork('all', new SimPrng(1), { clock: this.clock });
    const putBack = async (disk: SimDisk): Promise<void> => {
      await disk.removeFile('recovery-point-offset-checkpoint');
      await disk.removeFile('flushed-offset-checkpoint');
      await disk.removeTree(folder);
      await disk.makeDirectory(folder);
      for (const [path, bytes] of files) {
        const file = await disk.open(path, 'create');
        await file.write([bytes], 0);
        await file.close();
      }
      this.#disks.set(id, { disk, metadata });
    };
    return () => this.clock.settle(putBack(this.diskOf(id)));
  }

  /**
   * Starts a cluster on a copy of the volumes of node 1, which may be running. It has a network of its own.
   */
  async startCopy(): Promise<TieredCluster> {
    const copy = new TieredCluster(this.#settings, this);
    const { disk, metadata } = this.#disks.get(1)!;
    const how = ['all', new SimPrng(1), { clock: this.clock }] as const;
    copy.#disks.set(1, { disk: disk.fork(...how), metadata: metadata.fork(...how) });
    await copy.startNode(1);
    await this.clock.advance(500);
    return copy;
  }

  /** The causes that the health check shows for one activity, of all nodes. */
  problems(activity?: TieringProblem['activity']): string {
    return [...this.nodes.values()]
      .flatMap(({ broker }) => [...broker!.remoteLogs.problems()])
      .filter((each) => activity === undefined || each.activity === activity)
      .map(({ cause }) => cause)
      .join();
  }

  /** The keys in the bucket that contain `part`. */
  keys(part: string): string[] {
    return this.store.bucket.keys().filter((key) => key.includes(part));
  }

  /** Appends the numbers, and waits until they have left the disks of a topic with `TIERED`. */
  async upload(from: number, to: number): Promise<void> {
    await this.produce(range(from, to));
    await this.clock.advance(1_500);
  }

  diskOf(id: number): SimDisk {
    return this.#disks.get(id)!.disk;
  }

  get controller(): OpenNode['metadata'] {
    return this.nodes.get(1)!.metadata;
  }

  get leader(): OpenBroker {
    return this.nodes.get(this.controller.image.topicByName('t')!.partitions[0]!.leader)!.broker!;
  }

  get partition(): Partition {
    return this.leader.replicas.partition('t', 0 as PartitionIndex)!;
  }

  async create(
    configs = TIERED,
    { name = 't', replicas = [1], partitions = 1 } = {},
  ): Promise<Failure | undefined> {
    const assignments = range(0, partitions).map((partition) => ({ partition, replicas }));
    const topic = {
      name,
      partitionCount: 0,
      replicationFactor: 0,
      assignments,
      configs: new Map(entries(configs)),
    };
    const { topics } = await this.#succeed(
      this.controller.submit({ type: 'createTopics', topics: [topic], validateOnly: false }, TIMEOUT_MS),
    );
    await this.clock.advance(200);
    return topics[0]!.ok ? undefined : topics[0];
  }

  async alter(configs: Settings, type: 'broker' | 'topic' = 'topic'): Promise<Failure | undefined> {
    const resources = [
      {
        resource: { type, name: type === 'topic' ? 't' : '' },
        changes: entries(configs).map(([name, value]) => ({ name, value })),
      },
    ];
    const response = await this.#succeed(
      this.controller.submit({ type: 'alterConfigs', resources, validateOnly: false }, TIMEOUT_MS),
    );
    return response.resources[0]!.ok ? undefined : response.resources[0];
  }

  async detach(): Promise<void> {
    const { clock, controller } = this;
    const { topicId } = this.partition;
    const { prefix } = controller.image.remoteTopic(topicId)!;
    await clock.settle(
      controller.submit({ type: 'detachRemoteTopic', topicId, prefix, fingerprint: 0 }, 1_000),
    );
    await clock.advance(2_000);
  }

  async deleteTopic(name = 't'): Promise<void> {
    await this.#succeed(this.controller.submit({ type: 'deleteTopics', topics: [{ name }] }, TIMEOUT_MS));
  }

  /** Appends the numbers in batches of two. */
  async produce(
    values: readonly number[],
    {
      address = addressOf(),
      timestampOf = () => this.clock.wallMs(),
      build,
      transactionalId = 'id',
      valueBytes = 20,
    }: ProduceOptions = {},
  ): Promise<void> {
    for (let at = 0; at < values.length; at += 2) {
      const builder = new BatchBuilder({ capacityBytes: 64 });
      for (const value of values.slice(at, at + 2))
        builder.append(timestampOf(value), null, Buffer.from(String(value).padStart(valueBytes)));
      const partitions = [{ address, currentLeaderEpoch: undefined, bytes: builder.build(build).slice() }];
      const { leader } = this.controller.image.topicByName(address.topic!)!.partitions[address.partition]!;
      const { outcomes } = this.nodes.get(leader)!.broker!.producePath.produce({
        acks: 'all',
        timeoutMs: TIMEOUT_MS,
        partitions,
        transactionalId: build?.isTransactional === true ? transactionalId : undefined,
      });
      expect((await this.clock.settle(outcomes))[0]!.failure?.message).to.equal(undefined);
    }
  }

  async fetch(
    positions: readonly (readonly [PartitionAddress, number])[],
    isolationLevel?: IsolationLevel,
  ): Promise<readonly FetchOutcome[]> {
    const { replicas } = this.leader;
    const partitions = positions.map(([address, offset]) => ({
      address,
      currentLeaderEpoch: undefined,
      fetchOffset: offset as Offset,
      maxBytes: 150,
    }));
    const { outcomes } = await this.#succeed(
      replicas.fetch({ maxWaitMs: 500, minBytes: 1, maxBytes: 10_000, partitions, isolationLevel }).response,
    );
    return outcomes;
  }

  /** All values from the log start offset on. Fails at an error. */
  async consume(isolationLevel?: IsolationLevel): Promise<number[]> {
    const values: number[] = [];
    const endMs = this.clock.monotonicMs() + 60_000;
    for (let offset = this.partition.log.logStartOffset; offset < this.partition.lastStableOffset;) {
      const outcome = (await this.fetch([[addressOf(), offset]], isolationLevel))[0]!;
      if (outcome.failure !== undefined || this.clock.monotonicMs() > endMs)
        expect.fail(`offset ${offset}: ${outcome.failure?.message ?? 'no progress'}`);
      values.push(...valuesOf(outcome, offset));
      offset = outcome.nextOffset;
    }
    return values;
  }

  async listOffset(query: OffsetQuery): Promise<number | string> {
    const [outcome] = await this.clock.settle(
      this.leader.replicas.listOffsets([{ address: addressOf(), currentLeaderEpoch: undefined, query }]),
    );
    return outcome!.failure?.error ?? outcome!.offset;
  }

  async deleteRecords(before: number): Promise<void> {
    const [outcome] = await this.clock.settle(
      this.leader.replicas.deleteRecords(
        [{ address: addressOf(), beforeOffset: before as Offset }],
        TIMEOUT_MS,
      ),
    );
    expect(outcome!.failure).to.equal(undefined);
  }

  /**
   * The bucket has exactly the objects that the committed manifest lists, and the markers of its commit and
   * of take-overs.
   */
  expectNoLeftovers(): void {
    const { bucket } = this.store;
    const keysOf = (extents: readonly Extent[]): string[] =>
      extents.flatMap(({ key, level }) => [
        key,
        ...(level === 0 ? [] : keysOf(decodeObject(pageCodec, bucket.get(key)!))),
      ]);
    const { state, topicId } = this.partition.log.remote!;
    const topic = this.controller.image.remoteTopic(topicId)!;
    const { key } = state.manifest!;
    const takeOvers = topic.adoptedPrefixes.flatMap((prefix) =>
      takeOverCommits(topic).map((commit) => markerKey(prefix, 0, commit)),
    );
    const markers = [
      markerKey(topic.prefix, 0, state),
      ...takeOvers.filter((each) => bucket.get(each) !== undefined),
    ];
    expect(bucket.keys()).to.deep.equal(
      [key, ...markers, ...keysOf(decodeObject(manifestCodec, bucket.get(key)!).extents)].sort(),
    );
  }

  async #succeed<T>(call: Promise<T | Failure>): Promise<T> {
    const result = await this.clock.settle(call);
    return isFailure(result) ? expect.fail(result.message) : result;
  }
}

export function valuesOf(outcome: FetchOutcome, fromOffset = 0): number[] {
  const values: number[] = [];
  const cursor = new RecordCursor({ codecs });
  for (const { part, from, to } of deliverableBatches(outcome)) {
    cursor.load(part.subarray(from, to), fromOffset);
    while (cursor.next()) values.push(Number(Buffer.from(cursor.value()!).toString()));
  }
  return values;
}

/** A cluster whose topic has the values from 0 to `count` - 1 only in the store. */
export async function withRemoteRecords(
  count: number,
  settings: Settings = {},
  replicas = [1],
): Promise<TieredCluster> {
  const cluster = await TieredCluster.start(Math.max(...replicas), settings);
  expect(await cluster.create(TIERED, { replicas })).to.equal(undefined);
  await cluster.produce(range(0, count));
  await cluster.clock.advance(1_500);
  expect(cluster.partition.log).to.include({ logStartOffset: 0, localLogStartOffset: count });
  return cluster;
}
