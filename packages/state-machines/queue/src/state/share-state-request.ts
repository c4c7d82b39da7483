// Requests to the coordinator of a share partition's state.

import type { Failure, RequestId } from '@tidemark/core';
import type { PagedState } from './paged-state.ts';
import type { StoredRateWindow } from './rate-window-record.ts';
import type { SharePartitionId, ShareSnapshot } from './share-state-record.ts';
import type { ShareStateChange } from './share-state.ts';
import type { StoredSlots } from './slots-record.ts';

/**
 * Creates the state of a partition that a group begins to consume, or replaces it if the state epoch is newer. A repeated request changes
 * nothing. Errors: FENCED_STATE_EPOCH.
 */
export interface InitializeShareState {
  readonly type: 'initialize';
  readonly requestId: RequestId;
  readonly id: SharePartitionId;
  readonly stateEpoch: number;
  /** -1: the leader of the partition decides by `share.auto.offset.reset`. */
  readonly startOffset: number;
}

/**
 * Returns the state to a new leader of the partition. From then on, earlier leaders cannot write. Errors: RESOURCE_NOT_FOUND if the state was
 * not initialized, FENCED_LEADER_EPOCH.
 */
export interface ReadShareState {
  readonly type: 'read';
  readonly requestId: RequestId;
  readonly id: SharePartitionId;
  readonly leaderEpoch: number;
}

/**
 * The change has at most `MAX_WRITTEN_BATCHES`. Errors: RESOURCE_NOT_FOUND, FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH if the state has been replaced,
 * COORDINATOR_LOAD_IN_PROGRESS while too many earlier changes are not in pages yet.
 */
export interface WriteShareState {
  readonly type: 'write';
  readonly requestId: RequestId;
  readonly id: SharePartitionId;
  /** The state that the leader has read. Its epoch alone would not distinguish it from that of a new group with the same name. */
  readonly state: Pick<ShareSnapshot, 'stateEpoch' | 'createTimestampMs'>;
  readonly leaderEpoch: number;
  readonly change: ShareStateChange;
}

/** Succeeds also without a state. */
export interface DeleteShareState {
  readonly type: 'delete';
  readonly requestId: RequestId;
  readonly id: SharePartitionId;
}

export type ShareStateRequest = InitializeShareState | ReadShareState | WriteShareState | DeleteShareState;

/** Replaces the recent starts of a group, or deletes them. */
export interface WriteRateWindow {
  readonly type: 'writeStarts';
  readonly requestId: RequestId;
  readonly groupId: string;
  readonly value: StoredRateWindow | undefined;
}

/** Replaces the taken slots of a group, or deletes them. */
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
  /** A success of `read` has the fields of `ReadShareStateResponse`. */
  readonly response: { readonly ok: true } | ReadShareStateResponse;
}
