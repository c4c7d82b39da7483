// Queries the leader of a partition for the state of a record in a share group.
import { logService, throwFromDetail } from '@tidemark/grpc';
import type { ShareDescribeRecordsResultOutput, ShareRecordState as WireState } from '@tidemark/messages';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { LeaderCalls } from '../metadata/leader-calls.ts';

/**
 * - `available`: can be delivered.
 * - `acquired`: locked by the member that has received it.
 * - `waiting`: the last attempt has failed; delivered again after a delay.
 * - `blocked`: waits for an earlier record with the same key.
 * - `acknowledged`: accepted by a member, or passed over by the group's filter.
 * - `archived`: the group has stopped delivering it. The record can have a dead letter.
 * - `passed`: before the start offset of the group: acknowledged, archived, or written before the group
 *   began.
 */
export type ShareRecordState =
  | 'available'
  | 'acquired'
  | 'waiting'
  | 'blocked'
  | 'acknowledged'
  | 'archived'
  | 'passed'
  | 'unknown';

export interface ShareRecordInfo {
  readonly state: ShareRecordState;
  /** How often the record has been delivered. 0 once the record is finished. */
  readonly deliveryCount: number;
  /** The member that has locked the record. Empty for other states than `acquired`. */
  readonly memberId: string;
  /**
   * Time until the lock expires or until the next delivery, in ms. 0 for other states than `acquired` and
   * `waiting`.
   */
  readonly remainingMs: number;
  /**
   * Set if dead letters of the record's partition cannot be written: how many wait, and the name and message
   * of the error.
   */
  readonly pausedDeadLetters?: { readonly count: number; readonly error: string; readonly message: string };
}

export interface RecordReference extends TopicPartition {
  readonly offset: number;
}

const STATES: Readonly<Partial<Record<WireState, ShareRecordState>>> = {
  SHARE_RECORD_STATE_AVAILABLE: 'available',
  SHARE_RECORD_STATE_ACQUIRED: 'acquired',
  SHARE_RECORD_STATE_WAITING: 'waiting',
  SHARE_RECORD_STATE_BLOCKED: 'blocked',
  SHARE_RECORD_STATE_ACKNOWLEDGED: 'acknowledged',
  SHARE_RECORD_STATE_ARCHIVED: 'archived',
  SHARE_RECORD_STATE_PASSED: 'passed',
};

export async function describeShareRecordOf(
  calls: LeaderCalls,
  groupId: string,
  record: RecordReference,
  timeoutMs: number,
): Promise<ShareRecordInfo> {
  const [response] = await calls.call<RecordReference, ShareDescribeRecordsResultOutput>(
    [record],
    async (channel, partitions, requestTimeoutMs) => {
      const request = { groupId, partitions: [...partitions] };
      const response = await channel.unary(logService.ShareDescribeRecords, request, {
        timeoutMs: requestTimeoutMs,
      });
      throwFromDetail(response.error);
      return response;
    },
    timeoutMs,
  );
  const {
    state,
    deliveryCount,
    memberId,
    remainingMs,
    deadLetterError: error,
    pausedDeadLetters: count,
  } = response!;
  const info = { state: STATES[state] ?? 'unknown', deliveryCount, memberId, remainingMs };
  return error ? { ...info, pausedDeadLetters: { count, error: error.name, message: error.message } } : info;
}
