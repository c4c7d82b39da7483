// RefreshOffsets: prevents the offsets of consumers without group membership from expiring. Members keep the
// offsets of subscribed topics through their heartbeats. Other consumers have no heartbeats, and commit only
// after reading records.
//
// Contract: offsets stay unchanged. They are written again only after a quarter of
// `offsets.retention.minutes`. A refresh therefore usually writes nothing, and the new time survives a
// coordinator change.

import type { GroupContext } from '../group-output.ts';
import type { CommittedOffset } from '../group-record.ts';
import type { RefreshOffsetsRequest } from '../group-request.ts';
import type { GroupSettings } from '../group-settings.ts';
import { offsetKey } from '../offset-key.ts';
import { offsetMatchesTopicId } from './offsets.ts';

const MAX_INTERVAL_MS = 60_000;

/**
 * Interval at which consumers report, in milliseconds: a quarter of the retention period, but at most one
 * minute.
 */
export function refreshIntervalMs({ offsetsRetentionMs }: Pick<GroupSettings, 'offsetsRetentionMs'>): number {
  return Math.min(MAX_INTERVAL_MS, Math.ceil(offsetsRetentionMs / 4));
}

export function refreshOffsets(
  { requestId, groupId, partitions }: RefreshOffsetsRequest,
  offsets: ReadonlyMap<string, CommittedOffset>,
  { time, settings, records, replies }: GroupContext,
): void {
  const dueBeforeMs = time.timestampMs - settings.offsetsRetentionMs / 4;
  const outcomes = partitions.map(({ topic, partition, topicId }) => {
    const committed = offsets.get(offsetKey({ topic, partition }));
    if (
      committed !== undefined &&
      offsetMatchesTopicId(committed, topicId) &&
      committed.commitTimestampMs <= dueBeforeMs
    ) {
      const value = { ...committed, commitTimestampMs: time.timestampMs };
      records.push({ type: 'offset', groupId, topic, partition, value });
    }
    return { topic, partition, outcome: { ok: true } as const };
  });
  replies.push({ type: 'refreshOffsets', requestId, response: { ok: true, partitions: outcomes } });
}
