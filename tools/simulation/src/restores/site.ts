// A site is one running instance of a cluster: its machines, its network, its connection to the shared
// bucket, and the records that it must keep. A start from a backup creates another site with the same cluster
// ID.

import { type ControllerCommand, MetadataImage, type RemoteTopic } from '@tidemark/controller';
import { isFailure, type NodeId, type Offset, type PartitionIndex, topicIdFromBytes } from '@tidemark/core';
import { TidemarkError } from '@tidemark/core';
import type { OpenBroker } from '@tidemark/node';
import { planRecovery, storeRecovery, storeRejoin } from '@tidemark/quorum';
import type { Partition } from '@tidemark/replica';
import type { ReportViolation } from '../cluster/checkers/violations.ts';
import type { SimBucket } from '../ports/sim-bucket.ts';
import type { SimClock } from '../ports/sim-clock.ts';
import { SimDisk } from '../ports/sim-disk.ts';
import { SimKeyValueStore } from '../ports/sim-key-value.ts';
import { SimNetwork } from '../ports/sim-network.ts';
import { SimObjectStore, type StoreWrite } from '../ports/sim-object-store.ts';
import type { SimPrng } from '../ports/sim-prng.ts';
import { STORE_TIMEOUT_MS } from '../tiering/tiering-options.ts';
import type { PartitionHistory } from './partition-history.ts';
import { CONTROLLER_ID, SiteNode, type Volumes } from './site-node.ts';

export interface SiteContext {
  readonly clock: SimClock;
  readonly bucket: SimBucket;
  readonly brokers: number;
  readonly report: ReportViolation;
  readonly onWrite: (site: Site, write: StoreWrite) => void;
}

/** The volumes of all nodes at one moment. */
export interface Backup {
  readonly site: Site;
  readonly atMs: number;
  readonly image: MetadataImage;
  readonly volumes: readonly Volumes[];
  readonly topics: ReadonlyMap<string, readonly PartitionHistory[]>;
}

/** One partition of one site. */
export interface SitePartition {
  readonly site: Site;
  readonly name: string;
  readonly topic: string;
  readonly index: PartitionIndex;
  readonly history: PartitionHistory;
  /** Undefined while it is not tiered. */
  readonly remote: RemoteTopic | undefined;
  /** The key of the committed manifest. */
  readonly manifest: string | undefined;
}

export interface Replica {
  readonly broker: OpenBroker;
  readonly partition: Partition;
}

const COMMAND_TIMEOUT_MS = 2_000;

const copyOf = (topics: Backup['topics']): Map<string, readonly PartitionHistory[]> =>
  new Map([...topics].map(([name, partitions]) => [name, partitions.map((each) => each.copy())]));

export class Site {
  readonly name: string;
  readonly clusterId: string;
  readonly store: SimObjectStore;
  readonly nodes: readonly SiteNode[];
  readonly topics: Map<string, readonly PartitionHistory[]>;
  /** Each prefix that the site has owned, and since when. For a copy, that is the time of its backup. */
  readonly owned = new Map<string, number>();
  /**
   * For each own or adopted prefix of a deleted topic: the topic's own prefix, and the time of the deletion.
   */
  readonly retired = new Map<string, { readonly topicPrefix: string; readonly atMs: number }>();
  /** The newest one of the controller. */
  image = MetadataImage.empty();
  /** A paused site is down, but returns. */
  state: 'running' | 'paused' | 'lost' = 'running';
  hasStoreFaults = false;
  /** When it last lacked a leader or a working store. */
  disturbedMs: number;
  readonly #clock: SimClock;
  readonly #prng: SimPrng;

  /** `origin` is a backup, or the ID of a new cluster. */
  constructor(context: SiteContext, name: string, origin: Backup | string, prng: SimPrng) {
    const { clock, bucket, brokers, report } = context;
    const backup = typeof origin === 'string' ? undefined : origin;
    this.name = name;
    this.clusterId = typeof origin === 'string' ? origin : origin.site.clusterId;
    this.topics = copyOf(backup?.topics ?? new Map());
    this.disturbedMs = clock.monotonicMs();
    this.#clock = clock;
    this.#prng = prng;
    this.store = new SimObjectStore({
      clock,
      bucket,
      prng: prng.fork('store'),
      timeoutMs: STORE_TIMEOUT_MS,
      onWrite: (write) => context.onWrite(this, write),
    });
    if (backup !== undefined) this.#follow(backup.image, backup.atMs);
    const shared = {
      name,
      clock,
      prng,
      report,
      clusterId: this.clusterId,
      store: this.store,
      network: new SimNetwork({ clock, prng: prng.fork('network') }),
      onImage: (image: MetadataImage) => {
        // A node that starts replays older images.
        if (image.offset > this.image.offset) this.#follow(image, clock.monotonicMs());
      },
    };
    const roles = brokers === 1 ? ['broker,controller'] : ['controller', 'broker', 'broker'];
    this.nodes = roles.map((role, at) => {
      const volumes = backup?.volumes[at] ?? { disk: new SimDisk(), store: new SimKeyValueStore() };
      return new SiteNode(shared, CONTROLLER_ID + at, role, volumes);
    });
  }

  get brokers(): readonly OpenBroker[] {
    return this.nodes.flatMap(({ node }) => node?.broker ?? []);
  }

  get partitions(): readonly SitePartition[] {
    return [...this.topics].flatMap(([topic, histories]) => {
      const id = this.image.topicByName(topic)?.id;
      if (id === undefined) return [];
      return histories.map((history, index) => ({
        site: this,
        name: `${topic}-${index} of ${this.name}`,
        topic,
        index: index as PartitionIndex,
        history,
        remote: this.image.remoteTopic(id),
        manifest: this.image.remoteLog(id, index as PartitionIndex)?.manifest?.key,
      }));
    });
  }

  get hasController(): boolean {
    return this.nodes[0]!.node?.metadata.isActive === true;
  }

  /** All nodes run, and each partition has a leader and all its replicas in sync. */
  get isHealthy(): boolean {
    return (
      this.hasController &&
      this.nodes.every(({ node }) => node !== undefined) &&
      this.partitions.every((each) => leaderOf(each)?.partition.inSyncReplicas.length === this.brokers.length)
    );
  }

  start(): void {
    this.state = 'running';
    for (const node of this.nodes) node.start();
  }

  crash(state: 'paused' | 'lost'): void {
    this.state = state;
    for (const node of this.nodes) node.crash();
  }

  /** The controller stops last. */
  async stop(): Promise<void> {
    this.state = 'paused';
    for (const node of this.nodes.toReversed()) await node.stop();
  }

  backUp(): Backup {
    return {
      site: this,
      atMs: this.#clock.monotonicMs(),
      image: this.image,
      volumes: this.nodes.map((node) => node.snapshot()),
      topics: copyOf(this.topics),
    };
  }

  /**
   * Like `quorum recover` with a copy of the metadata that has only `image`, and `quorum rejoin` on the
   * brokers. All nodes must run.
   */
  async recoverQuorum(image: MetadataImage): Promise<void> {
    const [controller, ...others] = this.nodes;
    const { voters, term } = controller!.node!.metadata.quorum;
    const lost = [8, 9].map((id) => ({ ...voters[0]!, nodeId: id as NodeId }));
    const end = { endOffset: (image.offset + 1) as Offset, term };
    const plan = planRecovery(
      {
        recoveries: [],
        membership: 'member',
        replica: voters[0]!,
        voters: [...voters, ...lost],
        image,
        end,
        term,
      },
      [],
      topicIdFromBytes(this.#prng.bytes(16)),
      this.#clock.wallMs(),
    );
    if (!plan.ok) throw TidemarkError.from(plan);
    // After several recoveries, the controller's own log can be ahead of the plan. The command would have
    // chosen that log.
    if (plan.image.offset <= this.image.offset) return;
    this.crash('paused');
    await storeRecovery(controller!.metadataStore, plan);
    for (const node of others) await storeRejoin(node.metadataStore);
    this.#follow(plan.image, this.#clock.monotonicMs());
    this.start();
  }

  /** The controller must run. It is the only voter, so a failure is a bug. */
  async submit(command: ControllerCommand): Promise<void> {
    const response = await this.nodes[0]!.node!.metadata.submit(command, COMMAND_TIMEOUT_MS);
    if (isFailure(response)) throw TidemarkError.from(response);
  }

  #follow(image: MetadataImage, sinceMs: number): void {
    this.image = image;
    const remotes = [...image.topics()].flatMap(({ id }) => image.remoteTopic(id) ?? []);
    const prefixes = remotes.flatMap(({ prefix, adoptedPrefixes }) => [prefix, ...adoptedPrefixes]);
    for (const prefix of [...prefixes, ...image.retiredPrefixes()])
      if (!this.owned.has(prefix)) this.owned.set(prefix, sinceMs);
    for (const { prefix: topicPrefix, adoptedPrefixes } of image.retiredTopics())
      for (const prefix of [topicPrefix, ...adoptedPrefixes])
        if (!this.retired.has(prefix)) this.retired.set(prefix, { topicPrefix, atMs: sinceMs });
  }
}

/** Without those of an earlier topic with the same name. */
export function replicasOf({ site, topic, index }: SitePartition): readonly Replica[] {
  return site.brokers.flatMap((broker) => {
    const partition = broker.replicas.partition(topic, index);
    if (partition === undefined || partition.topicId !== site.image.topicByName(topic)?.id) return [];
    return [{ broker, partition }];
  });
}

export const leaderOf = (partition: SitePartition): Replica | undefined =>
  replicasOf(partition).find((each) => each.partition.isLeader);
