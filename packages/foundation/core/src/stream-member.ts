// The member IDs of a worker or consumer that can resume on another broker. Each of its streams is a group
// member. Locks and members are stored with these IDs, so leaders and coordinators can tell which of two
// streams is newer.

export interface StreamMember {
  /** This random ID is the same for all streams of the worker or consumer. */
  readonly ownerId: string;
  /** The client counts its streams, because brokers cannot know in which order it has opened them. */
  readonly streamNumber: number;
}

/** A worker has at most this many jobs that are running or whose results are not confirmed. */
export const MAX_WORKER_DELIVERIES = 2_000;

const STREAM_MEMBER = /^stream:([\w-]{22}):(\d{1,10}):[\w-]{1,22}$/;

/** `nonce` distinguishes the copies of a stream that a gRPC library or a proxy has retried. */
export const formatStreamMember = ({ ownerId, streamNumber }: StreamMember, nonce: string): string =>
  `stream:${ownerId}:${streamNumber}:${nonce}`;

/** Returns undefined for the IDs of other members. */
export function parseStreamMember(memberId: string): StreamMember | undefined {
  const match = STREAM_MEMBER.exec(memberId);
  return match === null ? undefined : { ownerId: match[1]!, streamNumber: Number(match[2]) };
}

/** Returns true if both members are streams of one client, which has opened `memberId` after `otherId`. */
export function isLaterStream(memberId: string, otherId: string): boolean {
  const [member, other] = [parseStreamMember(memberId), parseStreamMember(otherId)];
  if (member === undefined || other === undefined) return false;
  return member.ownerId === other.ownerId && member.streamNumber > other.streamNumber;
}
