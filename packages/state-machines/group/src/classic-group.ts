// In-memory state of a group: members, protocols and deadlines. The state transitions are in `rebalance.ts`
// and `handlers/`.
//
// Contract: the state can be rebuilt from the group's record. The generation never decreases while the
// coordinator stays the same.

import { failure, invariant, type Failure, type ShardTime, type TimestampMs } from '@tidemark/core';
import { subscribedTopics } from './consumer-protocol.ts';
import type { Generation, GroupId, InstanceId, MemberId } from './group-ids.ts';
import { NO_MEMBER_ID } from './group-ids.ts';
import {
  sessionDeadlineOf,
  memberFromStore,
  metadataFor,
  storedMember,
  type GroupMember,
} from './group-member.ts';
import type { GroupMetadataRecord, StoredGroup } from './group-record.ts';
import type { GroupProtocol } from './group-request.ts';
import { RebalanceHistory } from './rebalance-history.ts';

/** The states of a classic group, with Kafka's names. Dead means that the coordinator has resigned. */
export type ClassicGroupStateName =
  | 'Empty'
  | 'PreparingRebalance'
  | 'CompletingRebalance'
  | 'Stable'
  | 'Dead';

/**
 * Allowed previous states of each state, as in Kafka's `ClassicGroupState`, except that a dead group cannot
 * become dead again.
 */
const validPreviousStates: Readonly<Record<ClassicGroupStateName, readonly ClassicGroupStateName[]>> = {
  Empty: ['PreparingRebalance'],
  PreparingRebalance: ['Empty', 'CompletingRebalance', 'Stable'],
  CompletingRebalance: ['PreparingRebalance'],
  Stable: ['CompletingRebalance'],
  Dead: ['Empty', 'PreparingRebalance', 'CompletingRebalance', 'Stable'],
};

/** `ConsumerProtocol.PROTOCOL_TYPE`: groups with subscriptions that the coordinator can decode. */
export const CONSUMER_PROTOCOL_TYPE = 'consumer';

/** An assignment from the leader that is not committed yet. */
export interface PendingAssignment {
  readonly assignments: ReadonlyMap<MemberId, Uint8Array>;
  /** Offset of its record; undefined until it is replayed. */
  offset: number | undefined;
  /** When waiting members are told to retry. */
  replyDeadlineMs: number;
}

const NO_BYTES = new Uint8Array(0);

export class ClassicGroup {
  readonly groupId: GroupId;
  readonly members = new Map<MemberId, GroupMember>();
  readonly staticMembers = new Map<InstanceId, MemberId>();
  /** Ids assigned with MEMBER_ID_REQUIRED, and their expiry. */
  readonly pendingMembers = new Map<MemberId, number>();
  /** Members of the current generation that have not requested their assignment yet. */
  readonly pendingSync = new Set<MemberId>();
  readonly history = new RebalanceHistory();
  state: ClassicGroupStateName = 'Empty';
  stateTimestampMs: TimestampMs = -1;
  /** Empty if the group never had a member. */
  protocolType = '';
  protocol: string | undefined;
  generation = 0 as Generation;
  leader: MemberId | undefined;
  joinDeadlineMs = Infinity;
  /** Set during the initial rebalance delay: how much longer the delay can still be extended. */
  initialDelayLeftMs: number | undefined;
  hasNewMember = false;
  /**
   * A commit without a member ID was accepted since the group was last empty. Fencing members does not stop
   * such commits.
   */
  hasOutsideCommits = false;
  syncDeadlineMs = Infinity;
  pendingAssignment: PendingAssignment | undefined;
  /** A lower bound for the group's deadlines. Heartbeats do not update it. */
  earliestDeadlineMs = Infinity;
  /** The group's part of `ClassicGroups.sizeBytes`. */
  chargedBytes = 0;

  constructor(groupId: GroupId) {
    this.groupId = groupId;
  }

  static fromStore(groupId: GroupId, stored: StoredGroup | undefined, nowMs: number): ClassicGroup {
    const group = new ClassicGroup(groupId);
    if (stored === undefined) return group;
    group.stateTimestampMs = stored.stateTimestampMs;
    group.protocolType = stored.protocolType;
    group.generation = stored.generation;
    if (stored.members.length === 0) return group;
    group.state = 'Stable';
    group.protocol = stored.protocol ?? '';
    group.leader = stored.leader;
    for (const member of stored.members) group.add(memberFromStore(member, group.protocol, nowMs));
    group.refreshDeadline();
    return group;
  }

  /** The record for the group's current state with these assignments. */
  record(assignments: ReadonlyMap<MemberId, Uint8Array>): GroupMetadataRecord {
    const { groupId, protocolType, generation, protocol, leader, stateTimestampMs } = this;
    const members = [...this.members.values()].map((member) =>
      storedMember(member, protocol ?? '', assignments.get(member.memberId) ?? NO_BYTES),
    );
    const value = { protocolType, generation, protocol, leader, stateTimestampMs, members };
    return { type: 'group', groupId, value };
  }

  currentAssignments(): ReadonlyMap<MemberId, Uint8Array> {
    return new Map([...this.members].map(([memberId, { assignment }]) => [memberId, assignment]));
  }

  transition(state: ClassicGroupStateName, time: ShardTime): void {
    const { groupId, state: from } = this;
    invariant(validPreviousStates[state].includes(from), 'a group changes its state as Kafka’s do', {
      groupId,
      from,
      to: state,
    });
    this.state = state;
    this.stateTimestampMs = time.timestampMs;
  }

  add(member: GroupMember): void {
    this.members.set(member.memberId, member);
    if (member.instanceId !== undefined) this.staticMembers.set(member.instanceId, member.memberId);
    this.leader ??= member.memberId;
    this.pendingMembers.delete(member.memberId);
  }

  remove(member: GroupMember): void {
    const { memberId, instanceId } = member;
    this.members.delete(memberId);
    this.pendingSync.delete(memberId);
    if (instanceId !== undefined && this.staticMembers.get(instanceId) === memberId) {
      this.staticMembers.delete(instanceId);
    }
    if (this.leader === memberId) this.leader = this.members.keys().next().value;
  }

  /** Continues a static member under a new member id with its current assignment. */
  replaceStatic(old: GroupMember, memberId: MemberId): GroupMember {
    const member = { ...old, memberId, parkedJoin: undefined, parkedSync: undefined };
    const wasLeader = this.leader === old.memberId;
    this.remove(old);
    this.add(member);
    if (wasLeader) this.leader = memberId;
    return member;
  }

  /** Checks that the member exists and that the id belongs to the instance (KIP-345). */
  checkMember(memberId: MemberId, instanceId: InstanceId | undefined): Failure | undefined {
    if (instanceId !== undefined) {
      const current = this.staticMembers.get(instanceId);
      if (current !== undefined && current !== memberId) {
        return failure(
          'FENCED_INSTANCE_ID',
          `Instance ${instanceId} of group ${this.groupId} now has the member ID ${current}.`,
        );
      }
      if (current === undefined) return this.unknown(memberId);
    }
    return memberId !== NO_MEMBER_ID && this.members.has(memberId) ? undefined : this.unknown(memberId);
  }

  unknown(memberId: MemberId): Failure {
    const name = memberId === NO_MEMBER_ID ? 'without an id' : memberId;
    return failure('UNKNOWN_MEMBER_ID', `Group ${this.groupId} has no member ${name}.`);
  }

  get rebalanceTimeoutMs(): number {
    let longest = 0;
    for (const { rebalanceTimeoutMs } of this.members.values())
      longest = Math.max(longest, rebalanceTimeoutMs);
    return longest;
  }

  get joinedCount(): number {
    let count = 0;
    for (const { parkedJoin } of this.members.values()) if (parkedJoin !== undefined) count++;
    return count;
  }

  get hasAllJoined(): boolean {
    return this.pendingMembers.size === 0 && this.joinedCount === this.members.size;
  }

  /**
   * Whether a member with these protocols can join: all current members must support at least one of them.
   */
  accepts(protocolType: string, protocols: readonly GroupProtocol[]): boolean {
    if (protocolType === '' || protocols.length === 0) return false;
    if (this.members.size === 0) return true;
    if (protocolType !== this.protocolType) return false;
    const shared = this.#sharedProtocols();
    return protocols.some(({ name }) => shared.has(name));
  }

  /**
   * Each member votes for its first protocol that all members support. In a tie, the protocol that was voted
   * for first wins.
   */
  chooseProtocol(): string | undefined {
    const shared = this.#sharedProtocols();
    const votes = new Map<string, number>();
    for (const { protocols } of this.members.values()) {
      const vote = protocols.find(({ name }) => shared.has(name))?.name;
      if (vote !== undefined) votes.set(vote, (votes.get(vote) ?? 0) + 1);
    }
    let chosen: string | undefined;
    for (const [name, count] of votes) if (count > (votes.get(chosen ?? '') ?? 0)) chosen = name;
    return chosen;
  }

  #sharedProtocols(): ReadonlySet<string> {
    const counts = new Map<string, number>();
    for (const { protocols } of this.members.values()) {
      for (const name of new Set(protocols.map((protocol) => protocol.name))) {
        counts.set(name, (counts.get(name) ?? 0) + 1);
      }
    }
    return new Set([...counts.keys()].filter((name) => counts.get(name) === this.members.size));
  }

  /** Undefined if a member's subscription cannot be decoded. */
  subscribedTopics(): ReadonlySet<string> | undefined {
    const topics = new Set<string>();
    for (const member of this.members.values()) {
      const subscribed = subscribedTopics(
        metadataFor(member, this.protocol ?? member.protocols[0]?.name ?? ''),
      );
      if (subscribed === undefined) return undefined;
      for (const topic of subscribed) topics.add(topic);
    }
    return topics;
  }

  /** Recomputes the next deadline from all members. */
  refreshDeadline(): void {
    let earliest = Math.min(this.joinDeadlineMs, this.syncDeadlineMs);
    if (this.pendingAssignment !== undefined) {
      earliest = Math.min(earliest, this.pendingAssignment.replyDeadlineMs);
    }
    for (const deadlineMs of this.pendingMembers.values()) earliest = Math.min(earliest, deadlineMs);
    for (const member of this.members.values()) earliest = Math.min(earliest, sessionDeadlineOf(member));
    this.earliestDeadlineMs = earliest;
  }
}
