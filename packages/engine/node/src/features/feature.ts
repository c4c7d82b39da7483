// What a feature gets from its broker, and what it provides. See `broker-features.ts` for the list of
// features.

import type { BrokerConfig, BrokerSpecs, NamesOfType } from '@tidemark/config';
import { effectiveConfig, hasEffectiveConfigChanged, type DataDefault } from '@tidemark/controller';
import type { StateMemory } from '@tidemark/coordinators';
import { type BrokerId } from '@tidemark/core';
import type { MetadataNode, ProducerIdManager } from '@tidemark/quorum';
import type { CallContext, InternalProducer, ReplicaManager } from '@tidemark/replica';
import type { NodePorts } from '../node-ports.ts';

export interface FeatureContext extends Pick<
  NodePorts,
  'backupCipher' | 'buffers' | 'clock' | 'codecs' | 'log' | 'objectStore' | 'prng'
> {
  readonly config: BrokerConfig;
  readonly metadata: MetadataNode;
  /**
   * The replica manager opens its partitions after all features, so that the features see every change of
   * leadership.
   */
  readonly replicas: ReplicaManager;
  readonly stateMemory: StateMemory;
  readonly producerIds: ProducerIdManager;
  readonly internalProducer: InternalProducer;
  /** The context with which a feature sends requests to other brokers. */
  readonly calls: CallContext;
  /** `MetadataNode.readBarrier` with `controller.quorum.request.timeout.ms`. */
  readonly readBarrier: () => ReturnType<MetadataNode['readBarrier']>;
  /** Logs an error that the feature recovers from. */
  readonly onError: (cause: unknown, doing: string) => void;
  /**
   * Returns a callback that ends the process because of a bug in `subject`, such as "a group coordinator".
   */
  readonly fatalIn: (subject: string) => (cause: unknown) => void;
}

export interface Feature<Services> {
  /** What request handlers and later features use. */
  readonly services: Services;
  /** Ends the feature's pending requests and timers. Called once, while the partitions are still open. */
  close(): Promise<void> | void;
}

/** The options that all coordinators have in common. They follow the image that the replicas have applied. */
export function coordinatorContext(context: FeatureContext) {
  const { calls, clock, codecs, config, metadata, onError, readBarrier, replicas } = context;
  return {
    self: calls.self,
    clock,
    codecs,
    onError,
    memory: context.stateMemory,
    image: () => replicas.image,
    currentImage: async () => ((await readBarrier()).ok ? metadata.image : undefined),
    cleaningMs: config.get('offsets.retention.check.interval.ms'),
  };
}

/**
 * Returns a function for the present value of a default that decides when stored state expires. Its result is
 * undefined unless the value of other brokers overrules that of this one.
 */
export function overruledDefault(
  { config, metadata }: FeatureContext,
  name: DataDefault & NamesOfType<BrokerSpecs, 'int' | 'long'>,
): () => number | undefined {
  const self = config.get('node.id') as BrokerId;
  let value = effectiveConfig(metadata.image, config).getInt(name);
  metadata.onImage((image, previous) => {
    if (hasEffectiveConfigChanged(image, previous, self)) value = effectiveConfig(image, config).getInt(name);
  });
  return () => (value === config.getInt(name) ? undefined : value);
}
