// Topic configs that the controller uses for its own decisions, such as min.insync.replicas and
// unclean.leader.election.enable. They come from the topic, or else from `effectiveConfig`.

import { minInsyncReplicas, topicConfigOf, type BrokerConfig, type TopicConfig } from '@tidemark/config';
import { hostOf, type BrokerId, type HostLookup } from '@tidemark/core';
import { effectiveConfig } from '../brokers/safest-defaults.ts';
import type { MetadataImage, TopicImage } from '../image/metadata-image.ts';
import type { PartitionRules } from './partition-change.ts';

const RELEVANT = ['min.insync.replicas', 'unclean.leader.election.enable', 'flush.policy'] as const;

export class TopicRules {
  readonly #cluster: BrokerConfig;
  readonly #isActive: (id: BrokerId) => boolean;
  readonly #leaderRank: (id: BrokerId) => number;
  readonly #hostOf: HostLookup;
  /** Topics with the same overrides share their rules. */
  readonly #byOverrides = new Map<string, PartitionRules>();
  readonly #withoutOverrides: PartitionRules;

  constructor(config: BrokerConfig, image: MetadataImage, isActive: (id: BrokerId) => boolean) {
    this.#cluster = effectiveConfig(image, config);
    this.#isActive = isActive;
    this.#leaderRank = (id) => image.leaderRank(id);
    this.#hostOf = (id) => hostOf(image.broker(id) ?? { id });
    this.#withoutOverrides = this.#rules(topicConfigOf(this.#cluster, new Map()), undefined);
  }

  of({ configs }: Pick<TopicImage, 'configs'>): PartitionRules {
    if (!RELEVANT.some((name) => configs.has(name))) return this.#withoutOverrides;
    const key = RELEVANT.map((name) => configs.get(name) ?? '').join();
    let rules = this.#byOverrides.get(key);
    if (rules === undefined) {
      const overrides = RELEVANT.flatMap((name) => {
        const value = configs.get(name);
        return value === undefined ? [] : ([[name, value]] as const);
      });
      rules = this.#rules(topicConfigOf(this.#cluster, new Map(overrides)), configs.get('flush.policy'));
      this.#byOverrides.set(key, rules);
    }
    return rules;
  }

  #rules(config: TopicConfig, flushPolicy: string | undefined): PartitionRules {
    return {
      flushPolicy: flushPolicyIn(flushPolicy),
      isActive: this.#isActive,
      leaderRank: this.#leaderRank,
      hostOf: this.#hostOf,
      minInSync: (replicaCount) => minInsyncReplicas(config, replicaCount),
      mayElectUnclean: config.get('unclean.leader.election.enable'),
    };
  }
}

/**
 * The dynamic `flush.policy` of this broker or of all brokers. If undefined, the broker's config file
 * applies.
 */
export function brokerFlushPolicy(image: MetadataImage, id: BrokerId): 'ack' | 'os' | undefined {
  const ofOne = image.brokerConfigs(id).get('flush.policy');
  return flushPolicyIn(ofOne) ?? flushPolicyIn(image.brokerConfigs('').get('flush.policy'));
}

/** Ignores invalid values, like the brokers do. */
function flushPolicyIn(value: string | undefined): 'ack' | 'os' | undefined {
  return value === 'ack' || value === 'os' ? value : undefined;
}
