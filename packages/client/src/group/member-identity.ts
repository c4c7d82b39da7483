// A member's current id and generation, sent with each request. Responses to requests of an earlier identity
// are ignored.

import { type ErrorName, topicIdFromBytes } from '@tidemark/core';

export interface MemberIdentity {
  /** Empty until the coordinator assigns an id. */
  readonly memberId: string;
  /** -1 outside of a generation. */
  readonly generation: number;
}

export const NO_MEMBER: MemberIdentity = { memberId: '', generation: -1 };

/** With the consumer protocol, members create their own ID: 16 random bytes in Kafka's notation for UUIDs. */
export const newMemberId = (random: () => number): string =>
  topicIdFromBytes(Uint8Array.from({ length: 16 }, () => Math.floor(random() * 256)));

/**
 * Heartbeat errors of consumer and share groups: the coordinator has removed the member and given its
 * partitions to others.
 */
export const MEMBER_REMOVED_ERRORS: ReadonlySet<ErrorName> = new Set([
  'UNKNOWN_MEMBER_ID',
  'FENCED_MEMBER_EPOCH',
  'GROUP_ID_NOT_FOUND',
]);
