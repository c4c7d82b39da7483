// The topics that `unroutable.topic.name` refers to, and the clients that have chosen them.

import type { Owner } from '@tidemark/codec';
import type { TopicId } from '@tidemark/core';
import { ImageTable } from './image-table.ts';

export interface UnroutableTarget {
  /** The topic with the setting. */
  readonly topicId: TopicId;
  /**
   * The ID of the topic that receives the unroutable records. The name is not enough, because another user
   * could create a topic with the same name in order to read the records.
   */
  readonly targetId: TopicId;
  /**
   * Records are forwarded while this client may read the topic and write to the target. Undefined if no
   * client has made the change.
   */
  readonly owner?: Owner | undefined;
}

export const unroutableTargetTable = new ImageTable<UnroutableTarget>(
  'unroutableTargets',
  ({ topicId }) => topicId,
);
