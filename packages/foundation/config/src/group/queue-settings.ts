// The settings that the topics and the group of every queue get.

import { deadLetterTopicName, type QueueTopicRole } from '@tidemark/core';
import type { ConfigOverrides } from '../overrides.ts';
import { RETENTION_GROUPS_CONFIG } from '../topic/topic-configs.ts';
import { DEAD_LETTER_TOPIC_CONFIG } from './group-overrides.ts';

/** Dead letters are larger than their jobs, whose topic may allow more than the default. */
const MAX_DEAD_LETTER_BYTES = 8 * 1024 * 1024;
/** Requests have timed out long before. */
const REPLY_RETENTION_MS = 3_600_000;

/** The settings of a queue's group that cannot be changed. */
export const fixedGroupSettings = (queue: string): ConfigOverrides =>
  new Map([
    ['share.auto.offset.reset', 'earliest'],
    ['share.isolation.level', 'read_committed'],
    [DEAD_LETTER_TOPIC_CONFIG, deadLetterTopicName(queue)],
  ]);

/** A topic of a queue gets these overrides when it becomes one, and again if they are removed. The defaults of the cluster could lose jobs. */
export function queueTopicSettings(queue: string, role: QueueTopicRole): ConfigOverrides {
  const own = {
    jobs: { [RETENTION_GROUPS_CONFIG]: queue },
    'dead-letters': {
      'retention.ms': '-1',
      'retention.bytes': '-1',
      'max.message.bytes': `${MAX_DEAD_LETTER_BYTES}`,
    },
    replies: { 'retention.ms': `${REPLY_RETENTION_MS}` },
  }[role];
  return new Map([['cleanup.policy', 'delete'], ...Object.entries<string>(own)]);
}
