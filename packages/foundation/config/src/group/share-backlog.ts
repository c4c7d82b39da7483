// Settings that limit the backlog of a share group. Kafka has none.

import { long, oneOf } from '../descriptor.ts';
import { NO_LIMIT } from '../no-limit.ts';
import type { ConfigProblem } from '../problem.ts';

export const BACKLOG_MAX_RECORDS_CONFIG = 'share.backlog.max.records';
export const BACKLOG_MAX_BYTES_CONFIG = 'share.backlog.max.bytes';
export const BACKLOG_OVERFLOW_CONFIG = 'share.backlog.overflow';
/** Leaders keep an entry in memory for each record of a limited backlog. */
export const MAX_BACKLOG_RECORDS = 5_000_000;

export const overflowPolicies = ['reject', 'dead-letter'] as const;
export type OverflowPolicy = (typeof overflowPolicies)[number];

const DEAD_LETTER_TOPIC = 'errors.deadletterqueue.topic.name';
const extra = { own: true, dynamic: true, scope: 'group' } as const;

export const shareBacklogSpecs = {
  [BACKLOG_MAX_RECORDS_CONFIG]: long(NO_LIMIT, {
    ...extra,
    min: 1,
    max: MAX_BACKLOG_RECORDS,
    noLimit: -1,
    doc: 'How many records may wait for a share group, over all partitions of the topics that it is bound to or that name it in `share.retention.groups`. Records that a member has locked do not count. -1: no limit.',
  }),
  [BACKLOG_MAX_BYTES_CONFIG]: long(NO_LIMIT, {
    ...extra,
    min: 1,
    noLimit: -1,
    unit: 'bytes',
    doc: 'Like `share.backlog.max.records`, for the uncompressed size of the keys and values. -1: no limit.',
  }),
  [BACKLOG_OVERFLOW_CONFIG]: oneOf(overflowPolicies, 'reject', {
    ...extra,
    doc: 'What happens when the backlog of a share group is at its limit. `reject`: producers get a retriable error. `dead-letter`: the oldest records are moved to `errors.deadletterqueue.topic.name`.',
  }),
};

type CheckedName = typeof BACKLOG_OVERFLOW_CONFIG | typeof DEAD_LETTER_TOPIC;

export function checkShareBacklog(config: {
  get(name: CheckedName): string;
  problem(name: CheckedName, cause: string, remedy: string): ConfigProblem;
}): readonly ConfigProblem[] {
  if (config.get(BACKLOG_OVERFLOW_CONFIG) === 'reject' || config.get(DEAD_LETTER_TOPIC) !== '') return [];
  const remedy = `Set ${DEAD_LETTER_TOPIC}, or ${BACKLOG_OVERFLOW_CONFIG}=reject.`;
  // Both are reported, because the request may have changed either of them.
  return [
    config.problem(BACKLOG_OVERFLOW_CONFIG, 'would lose records without a dead-letter topic', remedy),
    config.problem(
      DEAD_LETTER_TOPIC,
      `would lose records with ${BACKLOG_OVERFLOW_CONFIG}=dead-letter`,
      remedy,
    ),
  ];
}
