// Checks the first request of a consuming client.

import { TidemarkError } from '@tidemark/core';
import type { ConsumeJoinOutput } from '@tidemark/messages';

export interface GroupJoin {
  readonly groupId: string;
  /** Empty if the client has no name. */
  readonly member: string;
  readonly topics: readonly string[];
  readonly isShared: boolean;
  readonly maxRecords: number;
  /** The stream ends after `maxRecords`, which the client does not acknowledge. */
  readonly isPeek: boolean;
  readonly processingMs: number;
  readonly skipsExisting: boolean;
}

const DEFAULT_RECORDS = 500;
const MAX_RECORDS = 10_000;
const DEFAULT_PROCESSING_MS = 5 * 60_000;
const MAX_PROCESSING_MS = 24 * 60 * 60_000;

/** Throws the error for the client if the request is invalid. */
export function parseGroupJoin(request: ConsumeJoinOutput): GroupJoin {
  const { group: groupId, member, topics, shared: isShared, skipExisting: skipsExisting } = request;
  if (groupId === '') throw new TidemarkError('INVALID_GROUP_ID', 'join.group is empty; set a name');
  if (topics.length === 0) {
    throw new TidemarkError('INVALID_REQUEST', 'join.topics is empty; set the name of at least one topic');
  }
  if (isShared && skipsExisting) {
    const text = 'join.skip_existing has no effect on a share group; use its setting share.auto.offset.reset';
    throw new TidemarkError('INVALID_REQUEST', text);
  }
  const peek = within('peek', request.peek, MAX_RECORDS);
  if (isShared && peek > 0) {
    const text = 'join.peek would lock the records of a share group; leave out join.shared';
    throw new TidemarkError('INVALID_REQUEST', text);
  }
  return {
    groupId,
    member,
    topics,
    isShared,
    skipsExisting,
    isPeek: peek > 0,
    maxRecords:
      peek || within('max_unacknowledged', request.maxUnacknowledged, MAX_RECORDS) || DEFAULT_RECORDS,
    processingMs:
      within('processing_timeout_ms', request.processingTimeoutMs, MAX_PROCESSING_MS) ||
      DEFAULT_PROCESSING_MS,
  };
}

function within(name: string, value: number, max: number): number {
  if (value >= 0 && value <= max) return value;
  const text = `join.${name} is ${value}; use 1 to ${max}, or 0 for the default`;
  throw new TidemarkError('INVALID_REQUEST', text);
}
