// A group with the consumer protocol at its coordinator: the state from its records, and the sessions of its
// members, which only exist in memory.

import type { MemberId, RequestId } from '../group-ids.ts';
import type { GroupContext } from '../group-output.ts';
import { RebalanceHistory } from '../rebalance-history.ts';
import type { ConsumerGroupRecord } from './consumer-group-record.ts';
import { type ConsumerGroup, STATIC_LEFT_EPOCH } from './consumer-group.ts';
import { NO_DECLINES, type Declines } from './declined-partitions.ts';
import type { PartitionSet } from './partition-key.ts';
import type { PatternMatches } from './pattern-matches.ts';
import type { TopicDirectory } from './topic-directory.ts';

/** A heartbeat that gets its response when there is news for the member, or when its time is over. */
export interface WaitingHeartbeat {
  readonly requestId: RequestId;
  /** The epoch that the client knows. */
  readonly epoch: number;
  /** The client has lost its state or an earlier response, and needs the whole assignment now. */
  readonly isFull: boolean;
  /** Whether the response to this heartbeat can wait for news. */
  readonly mayWait: boolean;
  /**
   * Whether responses to this client can wait in general, so that its heartbeats can follow each other
   * closely.
   */
  readonly canWait: boolean;
  readonly respondByMs: number;
  /** The request is a join of a member with the classic protocol. */
  readonly isJoin?: true;
  /**
   * Whether the member continues the work of a static member that it has replaced. The response must then
   * list all partitions that the replaced member owned, including those being revoked.
   */
  readonly isResuming?: boolean;
}

export interface ConsumerSession {
  deadlineMs: number;
  /** When a member that must revoke partitions is removed. */
  revokeDeadlineMs: number;
  /**
   * The partitions that the member last reported as its own; undefined if this coordinator has not heard of
   * any.
   */
  reported: PartitionSet | undefined;
  declines: Declines;
  /** Undefined until this coordinator gets a heartbeat, and for members with the classic protocol. */
  access: MemberAccess | undefined;
  waiting: WaitingHeartbeat | undefined;
}

export interface ConsumerContext extends GroupContext {
  readonly topics: TopicDirectory;
  /** Whether the group has records that are not committed yet, apart from those in `records`. */
  readonly isUncommitted: boolean;
}

/** The permissions of a member. */
interface MemberAccess {
  /** The principal and the host of the client. */
  readonly identity: string;
  readonly mayDescribe: (topic: string) => boolean;
  /**
   * The topics to which the member subscribes by name or pattern, but which it may not describe. Undefined if
   * the permissions must be checked again.
   */
  denied: Set<string> | undefined;
}

export class LiveGroup {
  state: ConsumerGroup;
  readonly sessions = new Map<MemberId, ConsumerSession>();
  readonly history = new RebalanceHistory();
  /** Map from each subscribed regular expression to its matching topics. */
  readonly matches = new Map<string, PatternMatches>();
  /** A lower bound for the deadlines of the sessions. */
  earliestDeadlineMs = Infinity;
  /**
   * A commit without a member ID was accepted since the group was last empty. Fencing members does not stop
   * such commits.
   */
  hasOutsideCommits = false;

  constructor(state: ConsumerGroup) {
    this.state = state;
  }

  /**
   * Adds a record to the output and applies it, so that the next rule sees it. `ConsumerGroups` drops the
   * state if writing fails.
   */
  write(record: ConsumerGroupRecord, context: ConsumerContext): void {
    const own: ConsumerGroupRecord = this.state.isShare ? { ...record, isShare: true } : record;
    context.records.push(own);
    this.state.apply(own);
  }

  session(memberId: MemberId): ConsumerSession {
    let session = this.sessions.get(memberId);
    if (session === undefined) {
      session = {
        deadlineMs: Infinity,
        revokeDeadlineMs: Infinity,
        reported: undefined,
        declines: NO_DECLINES,
        access: undefined,
        waiting: undefined,
      };
      this.sessions.set(memberId, session);
    }
    return session;
  }

  declinesOf(memberId: MemberId): Declines {
    return this.sessions.get(memberId)?.declines ?? NO_DECLINES;
  }

  sessionTimeoutMs(memberId: MemberId, groupTimeoutMs: number): number {
    const member = this.state.members.get(memberId);
    return member?.classic?.sessionTimeoutMs ?? member?.sessionTimeoutMs ?? groupTimeoutMs;
  }

  /** Gives every member a new session and drops those of former members. */
  renewSessions(nowMs: number, sessionTimeoutMs: number): void {
    const { members } = this.state;
    for (const memberId of this.sessions.keys()) if (!members.has(memberId)) this.sessions.delete(memberId);
    for (const [memberId, { rebalanceTimeoutMs }] of members) {
      const session = this.session(memberId);
      session.deadlineMs = nowMs + this.sessionTimeoutMs(memberId, sessionTimeoutMs);
      const isRevoking = this.state.current(memberId).state === 'unrevoked';
      session.revokeDeadlineMs = isRevoking ? nowMs + rebalanceTimeoutMs : Infinity;
    }
    this.refreshDeadline();
  }

  /** The permissions of all members must be checked again. */
  invalidatePermissions(): void {
    for (const { access } of this.sessions.values()) if (access !== undefined) access.denied = undefined;
  }

  /** Call this after a deadline of the session has changed. */
  noteDeadline(session: ConsumerSession): void {
    this.earliestDeadlineMs = Math.min(this.earliestDeadlineMs, earliestOf(session));
  }

  refreshDeadline(): void {
    this.earliestDeadlineMs = Infinity;
    for (const session of this.sessions.values()) this.noteDeadline(session);
  }

  /** Whether the member is a static one that has left for a restart. */
  hasLeft(memberId: MemberId): boolean {
    return this.state.current(memberId).epoch === STATIC_LEFT_EPOCH;
  }
}

function earliestOf({ deadlineMs, revokeDeadlineMs, waiting }: ConsumerSession): number {
  return Math.min(deadlineMs, revokeDeadlineMs, waiting?.respondByMs ?? Infinity);
}
