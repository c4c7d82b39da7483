// Decides which topics have their records included in backups, and which retention settings a restore must
// preserve for them.

import {
  BACKUP_CONFIG,
  NO_LIMIT,
  topicConfigOf,
  type BrokerConfig,
  type TopicConfig,
} from '@tidemark/config';
import { effectiveConfig, type MetadataImage, type TopicImage } from '@tidemark/controller';
import { isInternalTopic } from '@tidemark/core';

/**
 * Evaluates the backup settings of topics against one metadata image. `config` is the node's startup
 * configuration; changes made at run time come from the image.
 */
export class BackupScope {
  readonly image: MetadataImage;
  readonly #defaults: BrokerConfig;

  constructor(config: BrokerConfig, image: MetadataImage) {
    this.image = image;
    this.#defaults = effectiveConfig(image, config);
  }

  /**
   * Returns true if `backup.enable` is on for a user topic. A queue's dead-letter and event topics follow the
   * setting of its job topic.
   */
  includes(topic: TopicImage): boolean {
    if (isInternalTopic(topic.name)) return false;
    const queue = this.image.queueOwning(topic.name)?.queue.name;
    const deciding = (queue === undefined ? undefined : this.image.topicByName(queue)) ?? topic;
    // Resolve the topic's full configuration only if it overrides this setting. Doing so for every topic
    // would be too slow, because this code runs while a backup has frozen commits.
    return deciding.configs.has(BACKUP_CONFIG)
      ? this.#config(deciding).get(BACKUP_CONFIG)
      : this.#defaults.get('log.backup.enable');
  }

  /**
   * Returns true if backups copy the topic's logs. Tiered topics are not copied, because tiered storage
   * already uploads their records.
   */
  isCopied(topic: TopicImage): boolean {
    return this.image.remoteTopic(topic.id) === undefined && this.includes(topic);
  }

  /**
   * Returns the topic's effective cleanup policy and retention limits, including values inherited from the
   * broker's defaults.
   */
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
