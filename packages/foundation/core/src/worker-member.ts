// The member IDs of a worker that can resume on another broker. Each of its streams is a member of the share group.
// Locks are stored with their member ID, so every leader can tell which ones belong to the worker's earlier streams.

export interface WorkerMember {
  /** This random ID is the same for all streams of the worker. */
  readonly workerId: string;
  /** The worker counts its streams, because brokers cannot know in which order it has opened them. */
  readonly streamNumber: number;
}

/** A worker has at most this many jobs that are running or whose results are not confirmed. */
export const MAX_WORKER_DELIVERIES = 2_000;

const WORKER_MEMBER = /^worker:([\w-]{22}):(\d{1,10}):[\w-]{1,22}$/;

/** `nonce` distinguishes the copies of a stream that a gRPC library or a proxy has retried. */
export const formatWorkerMember = ({ workerId, streamNumber }: WorkerMember, nonce: string): string =>
  `worker:${workerId}:${streamNumber}:${nonce}`;

/** Returns undefined for the IDs of other members. */
export function parseWorkerMember(memberId: string): WorkerMember | undefined {
  const match = WORKER_MEMBER.exec(memberId);
  return match === null ? undefined : { workerId: match[1]!, streamNumber: Number(match[2]) };
}
