// The causes of a group's recent rebalances, for `explain`. Kept in memory only, so a new coordinator starts
// without history.

import type { TimestampMs } from '@tidemark/core';
import type { Generation, MemberId } from './group-ids.ts';

export type RebalanceCause =
  | { readonly type: 'memberJoined'; readonly memberId: MemberId; readonly clientReason: string | undefined }
  | {
      readonly type: 'memberRejoined';
      readonly memberId: MemberId;
      readonly clientReason: string | undefined;
    }
  | {
      readonly type: 'leaderRejoined';
      readonly memberId: MemberId;
      readonly clientReason: string | undefined;
    }
  | { readonly type: 'memberLeft'; readonly memberId: MemberId; readonly clientReason: string | undefined }
  | { readonly type: 'sessionExpired'; readonly memberId: MemberId }
  /** The static member restarted, and the group could not keep its assignment. */
  | { readonly type: 'staticMemberReplaced'; readonly memberId: MemberId }
  /** Members that did not request their assignment in time. */
  | { readonly type: 'syncTimedOut'; readonly members: readonly MemberId[] }
  | { readonly type: 'assignmentNotStored'; readonly detail: string }
  /** The last member with the consumer protocol (KIP-848) has left. */
  | { readonly type: 'groupDowngraded' }
  /** An operator has moved the group, which fenced this member. */
  | { readonly type: 'offsetsMoved'; readonly memberId: MemberId }
  // Only with the consumer protocol:
  | { readonly type: 'subscriptionChanged'; readonly memberId: MemberId }
  /** The member has declined a partition in which its handler is stuck, or accepts one again. */
  | { readonly type: 'partitionsDeclined'; readonly memberId: MemberId }
  /** The member did not revoke its partitions within its rebalance timeout. */
  | { readonly type: 'revocationTimedOut'; readonly memberId: MemberId }
  /** Subscribed topics were created, deleted or extended. */
  | { readonly type: 'topicsChanged' }
  /** Partitions of a share group have got their share state. */
  | { readonly type: 'partitionsInitialized' };

export interface RebalanceHistoryEntry {
  readonly timestampMs: TimestampMs;
  /** The generation or group epoch that ended. */
  readonly generation: Generation;
  readonly cause: RebalanceCause;
}

/**
 * Clients choose member IDs and reasons. The history cuts them, because its price does not depend on them.
 */
const MAX_TEXT_LENGTH = 256;
const MAX_MEMBERS = 16;

/** Copies the characters, because a slice would keep the whole text in memory. */
const shortened = <T extends string>(text: T): T =>
  text.length <= MAX_TEXT_LENGTH ? text : (text.slice(0, MAX_TEXT_LENGTH).split('').join('') as T);

export class RebalanceHistory {
  #entries: readonly RebalanceHistoryEntry[] = [];

  /** Oldest first. */
  get entries(): readonly RebalanceHistoryEntry[] {
    return this.#entries;
  }

  add(entry: RebalanceHistoryEntry, maxEntries: number): void {
    const cause = { ...entry.cause };
    if ('memberId' in cause) cause.memberId = shortened(cause.memberId);
    if ('members' in cause) cause.members = cause.members.slice(0, MAX_MEMBERS).map(shortened);
    if ('clientReason' in cause) cause.clientReason &&= shortened(cause.clientReason);
    const kept = { ...entry, cause };
    this.#entries = [...this.#entries, kept].slice(-maxEntries);
  }
}
