// Which topics have their records in backups, and the settings that a restore must keep for them.

import {
  BACKUP_CONFIG,
  brokerConfigWith,
  NO_LIMIT,
  topicConfigOf,
  type BrokerConfig,
  type TopicConfig,
} from '@tidemark/config';
import type { MetadataImage, TopicImage } from '@tidemark/controller';
import { isInternalTopic } from '@tidemark/core';

/** The view of one image. `config` has the settings of this node, without those changed at run time. */
export class BackupScope {
  readonly image: MetadataImage;
  readonly #defaults: BrokerConfig;

  constructor(config: BrokerConfig, image: MetadataImage) {
    this.image = image;
    this.#defaults = brokerConfigWith(config, image.brokerConfigs(''), new Map());
  }

  /** Whether the operator wants the records in backups. All topics of a queue follow that of its jobs. */
  includes(topic: TopicImage): boolean {
    if (isInternalTopic(topic.name)) return false;
    const queue = this.image.queueOwning(topic.name)?.queue.name;
    const deciding = (queue === undefined ? undefined : this.image.topicByName(queue)) ?? topic;
    // Resolving all settings of each topic would be too slow while commits are paused.
    return deciding.configs.has(BACKUP_CONFIG)
      ? this.#config(deciding).get(BACKUP_CONFIG)
      : this.#defaults.get('log.backup.enable');
  }

  /** Whether backups copy the logs of the topic. A tiered topic uploads its records by itself. */
  isCopied(topic: TopicImage): boolean {
    return this.image.remoteTopic(topic.id) === undefined && this.includes(topic);
  }

  /** The values that decide which records the topic keeps, including inherited ones. */
  retention(topic: TopicImage): ReadonlyMap<string, string> {
    const config = this.#config(topic);
    const limitText = (limit: number): string => String(limit === NO_LIMIT ? -1 : limit);
    return new Map([
      ['cleanup.policy', config.get('cleanup.policy').join()],
      ['retention.bytes', limitText(config.get('retention.bytes'))],
      ['retention.ms', limitText(config.get('retention.ms'))],
    ]);
  }

  #config({ configs }: TopicImage): TopicConfig {
    return topicConfigOf(this.#defaults, configs);
  }
}
