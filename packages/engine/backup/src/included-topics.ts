// Says which topics belong in a backup.

import type { BrokerConfig } from '@tidemark/config';
import type { MetadataImage, TopicImage } from '@tidemark/controller';
import { isInternalTopic } from '@tidemark/core';

export const isIncluded = (_config: BrokerConfig, image: MetadataImage, topic: TopicImage): boolean =>
  isInternalTopic(topic.name) || image.remoteTopic(topic.id) !== undefined;
