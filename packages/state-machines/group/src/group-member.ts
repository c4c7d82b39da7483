// In-memory state of a member. Sessions and waiting requests are not stored: after the coordinator moves,
// members start new sessions and repeat their requests.

import type { InstanceId, MemberId, RequestId } from './group-ids.ts';
import type { GroupProtocol, JoinedMember } from './group-request.ts';
import type { StoredMember } from './group-record.ts';

const NO_BYTES = new Uint8Array(0);

export interface GroupMember {
  readonly memberId: MemberId;
  readonly instanceId: InstanceId | undefined;
  clientId: string;
  clientHost: string;
  rebalanceTimeoutMs: number;
  sessionTimeoutMs: number;
  protocols: readonly GroupProtocol[];
  /** The committed assignment of the current generation. */
  assignment: Uint8Array;
  /** The member's first join has no response yet, so it cannot send heartbeats. */
  isNew: boolean;
  /** When the session or the first join expires. */
  deadlineMs: number;
  parkedJoin: RequestId | undefined;
  parkedSync: RequestId | undefined;
}

/** A member that waits for a response need not send heartbeats. A first join has a longer timeout. */
export function sessionDeadlineOf(member: GroupMember): number {
  const isParked = member.parkedJoin !== undefined || member.parkedSync !== undefined;
  return isParked && !member.isNew ? Infinity : member.deadlineMs;
}

export function metadataFor({ protocols }: Pick<GroupMember, 'protocols'>, protocol: string): Uint8Array {
  return protocols.find(({ name }) => name === protocol)?.metadata ?? NO_BYTES;
}

export function joinedMember(member: GroupMember, protocol: string): JoinedMember {
  const { memberId, instanceId } = member;
  return { memberId, instanceId, metadata: metadataFor(member, protocol) };
}

/** Compares names, order and metadata. */
export function sameProtocols(one: readonly GroupProtocol[], other: readonly GroupProtocol[]): boolean {
  return (
    one.length === other.length &&
    one.every(
      ({ name, metadata }, at) => name === other[at]!.name && sameBytes(metadata, other[at]!.metadata),
    )
  );
}

function sameBytes(one: Uint8Array, other: Uint8Array): boolean {
  return one.length === other.length && one.every((byte, at) => byte === other[at]);
}

export function storedMember(member: GroupMember, protocol: string, assignment: Uint8Array): StoredMember {
  const { memberId, instanceId, clientId, clientHost, rebalanceTimeoutMs, sessionTimeoutMs } = member;
  const subscription = metadataFor(member, protocol);
  return {
    memberId,
    instanceId,
    clientId,
    clientHost,
    rebalanceTimeoutMs,
    sessionTimeoutMs,
    subscription,
    assignment,
  };
}

export function memberFromStore(stored: StoredMember, protocol: string, nowMs: number): GroupMember {
  const { memberId, instanceId, clientId, clientHost, rebalanceTimeoutMs, sessionTimeoutMs } = stored;
  return {
    memberId,
    instanceId,
    clientId,
    clientHost,
    rebalanceTimeoutMs,
    sessionTimeoutMs,
    protocols: [{ name: protocol, metadata: stored.subscription }],
    assignment: stored.assignment,
    isNew: false,
    deadlineMs: nowMs + sessionTimeoutMs,
    parkedJoin: undefined,
    parkedSync: undefined,
  };
}
