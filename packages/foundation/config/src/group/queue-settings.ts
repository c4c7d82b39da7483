// The settings that the topics and the group of every queue get.

import { deadLetterTopicName, type QueueTopicRole } from '@tidemark/core';
import type { ConfigOverrides } from '../overrides.ts';
import { RETENTION_GROUPS_CONFIG } from '../topic/topic-configs.ts';
import {
  DEAD_LETTER_TOPIC_CONFIG,
  FINISHED_AGE_CONFIG,
  FINISHED_BYTES_CONFIG,
  FINISHED_DEFAULTS,
} from './group-overrides.ts';

/**
 * Retention time of dead letters that were resent or discarded. Brokers keep open dead letters beyond this
 * time.
 */
const CLOSED_DEAD_LETTER_RETENTION_MS = 7 * 24 * 3_600_000;
/**
 * `max.message.bytes` of a dead-letter topic. It is generous because a dead letter is larger than its job,
 * and the job's topic may allow more than the default size.
 */
const MAX_DEAD_LETTER_BYTES = 8 * 1024 * 1024;
/**
 * Approximate number of segments in a queue's event log. The log needs several, because retention deletes
 * only whole segments.
 */
const EVENT_SEGMENTS = 4;
const MIB = 1024 * 1024;

/** The settings of a queue's group that cannot be changed. */
export const fixedGroupSettings = (queue: string): ConfigOverrides =>
  new Map([
    ['share.auto.offset.reset', 'earliest'],
    ['share.isolation.level', 'read_committed'],
    [DEAD_LETTER_TOPIC_CONFIG, deadLetterTopicName(queue)],
  ]);

/**
 * A topic of a queue gets these overrides when it becomes one, and again if they are removed. The defaults of
 * the cluster could lose jobs.
 */
export function queueTopicSettings(queue: string, role: QueueTopicRole): ConfigOverrides {
  const own = {
    jobs: { [RETENTION_GROUPS_CONFIG]: queue },
    'dead-letters': {
      'retention.ms': `${CLOSED_DEAD_LETTER_RETENTION_MS}`,
      'retention.bytes': '-1',
      'max.message.bytes': `${MAX_DEAD_LETTER_BYTES}`,
    },
    'job-events': {},
  }[role];
  return new Map([['cleanup.policy', 'delete'], ...Object.entries<string>(own)]);
}

/**
 * The settings of a queue's event log that follow from the option `keepFinished`. `group` has the settings of
 * the queue's group.
 */
export function eventLogRetention(group: ConfigOverrides): ConfigOverrides {
  const ageMs = Number(group.get(FINISHED_AGE_CONFIG) ?? FINISHED_DEFAULTS.ageMs);
  const bytes = Number(group.get(FINISHED_BYTES_CONFIG) ?? FINISHED_DEFAULTS.bytes);
  return new Map([
    ['retention.ms', `${ageMs}`],
    ['retention.bytes', `${bytes}`],
    ['segment.ms', `${Math.ceil(ageMs / EVENT_SEGMENTS)}`],
    ['segment.bytes', `${Math.min(Math.max(Math.ceil(bytes / EVENT_SEGMENTS), MIB), 1024 * MIB)}`],
  ]);
}
