// A complete production node in the simulated world: `openNode`, which the server process also uses, with
// simulated ports.

import type { Listener } from '@tidemark/config';
import type { ImageDigester, TopicImage } from '@tidemark/controller';
import type { GroupCoordinator } from '@tidemark/coordinators';
import {
  DiskError,
  failure,
  type Failure,
  invariant,
  isFailure,
  ObjectStoreError,
  TidemarkError,
} from '@tidemark/core';
import { DEFAULT_INLINE_BYTES } from '@tidemark/log';
import { type FatalErrorHandler, type NodeLogger, openNode, StartupError } from '@tidemark/node';
import type { MetadataNode } from '@tidemark/quorum';
import type { ProducePath, ReplicaManager } from '@tidemark/replica';
import { SimBatchWorker } from '../../ports/sim-batch-worker.ts';
import { simCodecs as codecs } from '../../ports/sim-codecs.ts';
import type { Workloads } from '../loads/workloads.ts';
import { scenarioForSeed } from '../run-seed.ts';
import { addressedNetwork } from './addressed-network.ts';
import { ProductionImageView, VALUE_CONFIG } from './production-image.ts';
import { clusterVariantOf, type ClusterVariant } from './production-variant.ts';
import { simCipher } from '../../ports/sim-cipher.ts';
import { pooledNetwork } from './sim-buffers.ts';
import {
  type ImageView,
  kafkaListenerAt,
  type NodeEnv,
  type NodeFactory,
  type PartitionMetadata,
  type ServingBroker,
  type SimulatedNode,
} from './simulated-node.ts';
import { simulatedSettings } from './simulated-settings.ts';

/** The node factory for the simulated cluster of `seed` with its workloads. */
export function productionNodes(seed: number, loads: Workloads = scenarioForSeed(seed).loads): NodeFactory {
  return nodeFactoryFor(clusterVariantOf(seed, loads));
}

export function nodeFactoryFor(variant: ClusterVariant): NodeFactory {
  return (env) => open(env, variant);
}

/**
 * Resolves when the node has joined the quorum. Its broker starts in the background, as in a server process.
 */
function open(env: NodeEnv, variant: ClusterVariant): Promise<SimulatedNode> {
  const { clock, prng, disk, store, network, self, endpoint } = env;
  const settings = simulatedSettings(env, variant);
  const advertised: Listener = { name: 'PEER', kind: 'PEER', ...endpoint };
  const failure = failureOf(env);
  let node: ProductionNode | undefined;
  let join: (node: ProductionNode) => void;
  const joined = new Promise<ProductionNode>((resolve) => (join = resolve));
  const opening = openNode(
    {
      clock,
      prng,
      disk,
      codecs,
      failure,
      // Simulated batches are small. On every second node, many of them count as large.
      batchWorker: new SimBatchWorker(clock, self.nodeId % 2 === 0 ? 256 : DEFAULT_INLINE_BYTES),
      directory: `node-${self.nodeId}`,
      buffers: env.buffers,
      objectStore: variant.tiering && env.objectStore,
      backupCipher: variant.backupSecret === undefined ? undefined : simCipher(variant.backupSecret),
      maxOpenFiles: variant.maxOpenFiles,
      openStore: () => Promise.resolve(store),
      openNetwork: (peers) =>
        pooledNetwork(env.hasAddresses ? addressedNetwork(network, peers) : network, env.buffers),
      advertised: variant.hasKafkaListener ? [advertised, kafkaListenerAt(endpoint.host)] : [advertised],
      newDirectoryId: () => self.directoryId,
      log: logOf(env, self.nodeId),
      observer: {
        raft: env.observer,
        onDisk: ({ isWithdrawn }) => {
          if (isWithdrawn) node?.serving?.disconnect?.();
        },
        onMetadata: (metadata) => {
          metadata.onImage((image) => env.onImage(new ProductionImageView(image, variant.digester)));
          node = new ProductionNode(metadata, variant.digester);
          join(node);
        },
        onBroker: ({ replicas, producePath, groups }) => {
          node!.producePath = producePath;
          node!.replicas = replicas;
          node!.groups = groups;
          observeCommits(env, replicas);
        },
      },
    },
    settings,
  );
  opening.then(
    (opened) => {
      node!.serving = { env, config: settings.config, node: opened, clients: undefined };
    },
    (cause: unknown) => {
      if (node !== undefined) failure.raise(cause);
    },
  );
  return Promise.race([joined, opening.then(() => joined)]);
}

const fencedErrors: ReadonlySet<string> = new Set([
  'STALE_BROKER_EPOCH',
  'BROKER_ID_NOT_REGISTERED',
  'DUPLICATE_BROKER_REGISTRATION',
]);

/**
 * The error with which the cluster rejected, replaced or removed the broker. A supervisor then restarts the
 * process.
 */
function rejectionIn(cause: unknown): TidemarkError | undefined {
  if (cause instanceof StartupError && cause.cause instanceof TidemarkError) return cause.cause;
  return cause instanceof TidemarkError && fencedErrors.has(cause.error) ? cause : undefined;
}

export function failureOf({
  onFenced,
  onFatal,
}: Pick<NodeEnv, 'onFatal' | 'onFenced'>): FatalErrorHandler & { raise(cause: unknown): void } {
  let isRaised = false;
  return {
    get isRaised() {
      return isRaised;
    },
    raise: (cause: unknown) => {
      isRaised = true;
      const rejection = rejectionIn(cause);
      if (rejection === undefined) onFatal(cause);
      else onFenced(rejection);
    },
  };
}

/**
 * Adds the process log to the trace. An error that does not come from the disk, the object store or the error
 * table is a bug.
 */
export function logOf(
  { clock, onFatal }: Pick<NodeEnv, 'clock' | 'onFatal'>,
  node: number | string,
): NodeLogger {
  const note = (fields: object, message: string): void => {
    const { err } = fields as { readonly err?: unknown };
    clock.trace.note('log', node, message, err === undefined ? JSON.stringify(fields) : messageOf(err));
  };
  return {
    info: note,
    warn: note,
    error: (fields, message) => {
      note(fields, message);
      const { err } = fields as { readonly err?: unknown };
      const isExpected =
        err instanceof TidemarkError ||
        err instanceof DiskError ||
        err instanceof ObjectStoreError ||
        isFailure(err);
      if (err !== undefined && !isExpected) onFatal(err);
    },
  };
}

const messageOf = (cause: unknown): string =>
  (cause as { readonly message?: string }).message ?? String(cause);

/** Observes each partition from the first time that this node leads it. */
function observeCommits({ onCommitted }: NodeEnv, replicas: ReplicaManager): void {
  const watched = new WeakSet<object>();
  replicas.followLeaderships({
    began: (partition) => {
      const notify = (): void => {
        if (partition.isLeader) onCommitted(partition.topic, partition.index);
      };
      if (!watched.has(partition)) partition.watch({ onHighWatermark: notify, onInvalidated: notify });
      watched.add(partition);
      notify();
    },
    ended: () => undefined,
  });
}

/**
 * Cache by topic image: this is needed after every change of a high watermark, and stays the same until the
 * topic changes.
 */
const partitionStatesOfTopic = new WeakMap<TopicImage, readonly PartitionMetadata[]>();

class ProductionNode implements SimulatedNode {
  readonly holdsRecords = true;
  readonly #node: MetadataNode;
  readonly #digester: ImageDigester;
  replicas: ReplicaManager | undefined;
  producePath: ProducePath | undefined;
  groups: GroupCoordinator | undefined;
  serving: ServingBroker | undefined;

  constructor(node: MetadataNode, digester: ImageDigester) {
    this.#node = node;
    this.#digester = digester;
  }

  get isStarting(): boolean {
    return this.serving === undefined;
  }

  get image(): ImageView {
    return new ProductionImageView(this.#node.image, this.#digester);
  }

  partitionsOf(name: string): readonly PartitionMetadata[] {
    const topic = this.#node.image.topicByName(name);
    if (topic === undefined) return [];
    let partitionStates = partitionStatesOfTopic.get(topic);
    if (partitionStates === undefined) {
      partitionStates = topic.partitions.map(({ partition, leader, leaderEpoch, replicas, isr, elr }) => {
        return { topic: name, topicId: topic.id, partition, leader, leaderEpoch, replicas, isr, elr };
      });
      partitionStatesOfTopic.set(topic, partitionStates);
    }
    return partitionStates;
  }

  registeredDirectory(broker: number): string | undefined {
    return this.#node.image.broker(broker)?.directoryId;
  }

  isFenced(broker: number): boolean | undefined {
    return this.#node.image.broker(broker)?.fenced;
  }

  async electPreferred(timeoutMs: number): Promise<{ ok: true } | Failure> {
    const response = await this.#node.submit({ type: 'electLeaders', election: 'preferred' }, timeoutMs);
    return isFailure(response) ? response : { ok: true };
  }

  async reassign(
    topic: string,
    partition: number,
    replicas: readonly number[],
    timeoutMs: number,
  ): Promise<{ ok: true } | Failure> {
    const partitions = [{ topic, partition, replicas }];
    const response = await this.#node.submit(
      { type: 'reassignPartitions', partitions, allowReplicationFactorChange: false },
      timeoutMs,
    );
    return isFailure(response) ? response : firstOf(response.partitions);
  }

  get status() {
    return this.#node.quorum;
  }

  async createTopic(
    name: string,
    partitionCount: number,
    replicationFactor: number,
    timeoutMs: number,
  ): Promise<{ ok: true; id: string } | Failure> {
    const topic = { name, partitionCount, replicationFactor, assignments: [], configs: new Map() };
    const response = await this.#node.submit(
      { type: 'createTopics', topics: [topic], validateOnly: false },
      timeoutMs,
    );
    if (isFailure(response)) return response;
    const created = response.topics[0];
    invariant(created !== undefined, 'each topic gets an answer');
    if (!created.ok) return created;
    return { ok: true, id: created.topicId ?? '' };
  }

  async setValue(name: string, value: string, timeoutMs: number): Promise<{ ok: true } | Failure> {
    const resource = { type: 'topic', name } as const;
    const changes = [{ name: VALUE_CONFIG, value }];
    const response = await this.#node.submit(
      { type: 'alterConfigs', resources: [{ resource, changes }], validateOnly: false },
      timeoutMs,
    );
    return isFailure(response) ? response : firstOf(response.resources);
  }

  async deleteTopic(name: string, timeoutMs: number): Promise<{ ok: true } | Failure> {
    const response = await this.#node.submit({ type: 'deleteTopics', topics: [{ name }] }, timeoutMs);
    return isFailure(response) ? response : firstOf(response.topics);
  }

  readonly readBarrier: SimulatedNode['readBarrier'] = (timeoutMs) => this.#node.readBarrier(timeoutMs);

  readonly changeVoters: SimulatedNode['changeVoters'] = (change, timeoutMs) =>
    this.#node.changeVoters(change, timeoutMs);

  readonly transferLeadership: SimulatedNode['transferLeadership'] = (to, timeoutMs) =>
    this.#node.transferLeadership(to, timeoutMs);

  async close(onStopping: () => void): Promise<void> {
    // A server process that is still starting exits without closing anything.
    const { serving } = this;
    if (serving === undefined) return;
    // The first client creates `clients`, and it can still connect while leaderships are handed over.
    await serving.node.close({
      stop: () => {
        onStopping();
        serving.clients?.stop();
      },
      drained: () => serving.clients?.drained() ?? Promise.resolve(),
    });
  }
}

function firstOf(responses: readonly ({ readonly ok: true } | Failure)[]): { readonly ok: true } | Failure {
  const first = responses[0];
  if (first === undefined) return failure('UNKNOWN_SERVER_ERROR', 'no answer');
  return first.ok ? { ok: true } : first;
}
