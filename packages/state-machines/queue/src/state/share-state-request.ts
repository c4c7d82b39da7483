// Requests to the coordinator of a share partition's state.

import type { Failure, RequestId } from '@tidemark/core';
import type { PagedState } from './paged-state.ts';
import type { StoredRateWindow } from './rate-window-record.ts';
import type { SharePartitionId, ShareSnapshot } from './share-state-record.ts';
import type { ShareStateChange } from './share-state.ts';
import type { StoredSlots } from './slots-record.ts';

/**
 * Creates the state of a partition that a group begins to consume, or replaces it if the state epoch is
 * newer. A repeated request changes nothing. Errors: FENCED_STATE_EPOCH.
 */
interface InitializeShareState {
  readonly type: 'initialize';
  readonly requestId: RequestId;
  readonly id: SharePartitionId;
  readonly stateEpoch: number;
  /**
   * The first offset to deliver, or -1 to let the partition's leader choose it by `share.auto.offset.reset`.
   */
  readonly startOffset: number;
}

/**
 * Returns the state to a new leader of the partition. From then on, earlier leaders cannot write. Errors:
 * RESOURCE_NOT_FOUND if the state was not initialized, FENCED_LEADER_EPOCH.
 */
interface ReadShareState {
  readonly type: 'read';
  readonly requestId: RequestId;
  readonly id: SharePartitionId;
  readonly leaderEpoch: number;
}

/**
 * Persists a state change of at most `MAX_WRITTEN_BATCHES` batches.
 *
 * Errors:
 * - RESOURCE_NOT_FOUND: the state does not exist.
 * - FENCED_LEADER_EPOCH: a newer leader has read the state.
 * - FENCED_STATE_EPOCH: the state has been replaced.
 * - COORDINATOR_LOAD_IN_PROGRESS: too many earlier changes still have to be moved to pages.
 */
interface WriteShareState {
  readonly type: 'write';
  readonly requestId: RequestId;
  readonly id: SharePartitionId;
  /**
   * Identifies the state that the leader has read. The creation time is included because a group that was
   * deleted and recreated can have the same state epoch.
   */
  readonly state: Pick<ShareSnapshot, 'stateEpoch' | 'createTimestampMs'>;
  readonly leaderEpoch: number;
  readonly change: ShareStateChange;
}

/** Deletes the state of a share partition. The request also succeeds if the state does not exist. */
interface DeleteShareState {
  readonly type: 'delete';
  readonly requestId: RequestId;
  readonly id: SharePartitionId;
}

export type ShareStateRequest = InitializeShareState | ReadShareState | WriteShareState | DeleteShareState;

/** Replaces the stored rate limit window of a group. An undefined `value` deletes it. */
export interface WriteRateWindow {
  readonly type: 'writeStarts';
  readonly requestId: RequestId;
  readonly groupId: string;
  readonly value: StoredRateWindow | undefined;
}

/** Replaces the stored `SlotTable` of a group. An undefined `value` deletes it. */
export interface WriteSlots {
  readonly type: 'writeSlots';
  readonly requestId: RequestId;
  readonly groupId: string;
  readonly value: StoredSlots | undefined;
}

export type ReadShareStateResponse =
  | { readonly ok: true; readonly state: PagedState & ShareSnapshot }
  | Failure;

export interface ShareStateReply {
  readonly type: ShareStateRequest['type'] | WriteRateWindow['type'] | WriteSlots['type'];
  readonly requestId: RequestId;
  /**
   * The response to a successful `read` includes the state. Other requests only report success or failure.
   */
  readonly response: { readonly ok: true } | ReadShareStateResponse;
}
