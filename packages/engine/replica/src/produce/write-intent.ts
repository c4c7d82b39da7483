// What a broker wants to write for a user, and why it cannot. See `InternalProducer`.

import type { Owner } from '@tidemark/codec';
import type { Failure, TopicId, TopicName } from '@tidemark/core';

export interface WriteIntent {
  readonly topicId: TopicId;
  /**
   * The user whose ACLs and quota apply. If undefined, neither applies: the request dates from before owners
   * were recorded, or was charged when it was produced.
   */
  readonly owner: Owner | undefined;
  /** The topic from which the content is copied. The owner must be allowed to read it. */
  readonly source?: TopicName | undefined;
  /** Produce has accepted these records for this topic, so they are not validated again. */
  readonly isAccepted?: boolean;
}

export type FailedWrite =
  /** The owner's quota is used up for this time, unless it is raised. */
  | { readonly type: 'throttled'; readonly throttleMs: number }
  /** The same write may succeed soon. The batch may have been appended. */
  | { readonly type: 'retriable'; readonly error: Failure }
  /**
   * The error lasts until an operator changes something. It concerns this batch, or all of the owner's writes
   * to the topic. UNKNOWN_TOPIC_ID: the topic was deleted. This attempt has appended nothing.
   */
  | { readonly type: 'rejected'; readonly scope: 'batch' | 'destination'; readonly error: Failure };

/** Why a write would not be attempted now. `InternalProducer.check` implements it. */
export type WriteCheck = (intent: WriteIntent) => FailedWrite | undefined;
