// The rule for stored state: everything that clients create and that nodes keep in memory, such as
// partitions, groups and offsets. Each entry has a price in bytes of heap. A broker is charged for all
// entries that it could have to load, and an entry is accepted only if it fits on each broker that is charged
// for it.

import { failure, type Failure } from './errors.ts';

/**
 * Why stored state grows. Each reason may fill a larger part of a broker's memory than the one before, so
 * that a flood of new entries leaves room for running applications.
 * - `new`: a client creates something, such as a topic, a group or a transactional ID.
 * - `existing`: a client extends something, for example by joining a group.
 * - `required`: the cluster continues work that it has accepted, such as a rebalance.
 * - `decided`: a transaction ends, or a share group stores its progress. This is never refused. Pending
 *   entries bound the first, and `StateMemory.isFull` the second.
 */
export type StateGrowth = 'new' | 'existing' | 'required' | 'decided';

const FILLED_PART: Readonly<Record<StateGrowth, number>> = {
  new: 0.85,
  existing: 0.95,
  required: 0.98,
  decided: Infinity,
};

/** Returns how many bytes of a broker's capacity may be in use after a growth of this kind. */
export const stateLimitBytes = (capacityBytes: number, growth: StateGrowth): number =>
  Math.floor(capacityBytes * FILLED_PART[growth]);

export const STATE_REMEDY =
  'delete unused topics, queues or groups, or give the brokers more memory (state.max.bytes, docs/operations/memory.md)';

/**
 * Returns the error for state that does not fit. It is retriable only for `required` growth. It omits how
 * much is in use, because the users of a namespace must not learn what others store.
 */
export function stateFullFailure(
  nodeId: number,
  addedBytes: number,
  capacityBytes: number,
  growth: StateGrowth,
): Failure {
  return failure(
    growth === 'required' ? 'COORDINATOR_NOT_AVAILABLE' : 'POLICY_VIOLATION',
    `the stored state of node ${nodeId} would grow by ${addedBytes} bytes, beyond the ${stateLimitBytes(capacityBytes, growth)} that it allows for ${growth === 'new' ? 'new' : 'existing'} entries: ${STATE_REMEDY}`,
  );
}

/** The heap that a string takes at most, in bytes. V8 may store any string with two bytes per character. */
export const stringBytes = (text: string | undefined): number =>
  text === undefined || text === '' ? 0 : 24 + 2 * text.length;

/** The memory that an array of bytes takes together with its buffer. */
export const byteArrayBytes = (bytes: Uint8Array | undefined): number =>
  bytes === undefined ? 0 : 224 + bytes.length;

/** Returns the sum of the sizes of `items`. */
export function totalBytes<T>(items: Iterable<T>, sizeOf: (item: T) => number): number {
  let bytes = 0;
  for (const item of items) bytes += sizeOf(item);
  return bytes;
}
