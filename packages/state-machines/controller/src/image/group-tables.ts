// The tables of the metadata image that belong to groups.

import type { Owner } from '@tidemark/codec';
import type { TopicId } from '@tidemark/core';
import { ImageTable } from './image-table.ts';

/**
 * The client that has chosen the dead-letter topic of a group. Brokers write the dead letters with its
 * permissions and its quota.
 */
export interface DeadLetterOwner {
  readonly groupId: string;
  readonly owner: Owner;
  /**
   * The ID of the topic that the owner has chosen. The name is not enough, because another user could create
   * a topic with the same name in order to read the dead letters.
   */
  readonly topicId: TopicId;
}

export const deadLetterOwnerTable = new ImageTable<DeadLetterOwner>(
  'deadLetterOwners',
  ({ groupId }) => groupId,
);

/** Overrides of group settings in the metadata image. */
export interface GroupConfigs {
  readonly groupId: string;
  /** Contains at least one override. */
  readonly configs: ReadonlyMap<string, string>;
}

export const groupConfigTable = new ImageTable<GroupConfigs>('groupConfigs', ({ groupId }) => groupId);
