// Checks the first request of a consuming client.

import { fieldInRange } from '@tidemark/api';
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
  const peek = fieldInRange('join.peek', request.peek, 1, MAX_RECORDS);
  if (isShared && peek !== undefined) {
    const text = 'join.peek would lock the records of a share group; leave out join.shared';
    throw new TidemarkError('INVALID_REQUEST', text);
  }
  return {
    groupId,
    member,
    topics,
    isShared,
    skipsExisting,
    isPeek: peek !== undefined,
    maxRecords:
      peek ??
      fieldInRange('join.max_unacknowledged', request.maxUnacknowledged, 1, MAX_RECORDS) ??
      DEFAULT_RECORDS,
    processingMs:
      fieldInRange('join.processing_timeout_ms', request.processingTimeoutMs, 1, MAX_PROCESSING_MS) ??
      DEFAULT_PROCESSING_MS,
  };
}
