// Checks the `StartPosition` of a request, and finds its offsets.

import { partitionName, TidemarkError } from '@tidemark/core';
import type { StartPositionOutput } from '@tidemark/messages';
import { invalidRequest } from '../invalid-request.ts';
import type { PartitionPosition, PartitionRef, ReadingClient } from './reading-client.ts';

export type Start =
  | { readonly kind: 'earliest' | 'latest' }
  | { readonly kind: 'time'; readonly timestampMs: number }
  /** Explicit start offsets, as a map from partition name (see `partitionKey`) to offset. */
  | { readonly kind: 'offsets'; readonly offsets: ReadonlyMap<string, number> };

export const EARLIEST: Start = { kind: 'earliest' };

export const partitionKey = ({ topic, partition }: Omit<PartitionRef, 'topicId'>): string =>
  partitionName(topic, partition);

function wholeNumber(field: string, value: number): number {
  if (Number.isSafeInteger(value) && value >= 0) return value;
  throw invalidRequest(`${field} is ${value}; use 0 to ${Number.MAX_SAFE_INTEGER}`);
}

/**
 * Parses the start position of a request, which defaults to the earliest record. Throws INVALID_REQUEST for
 * an invalid number or a partition that is listed twice.
 */
export function parseStart(start: StartPositionOutput | null, topics: readonly string[]): Start {
  if (start?.kind === 'latest') return { kind: 'latest' };
  if (start?.kind === 'timestampMs')
    return { kind: 'time', timestampMs: wholeNumber('start.timestamp_ms', start.timestampMs!) };
  if (start?.kind !== 'offsets') return EARLIEST;
  const offsets = new Map<string, number>();
  for (const { topic, partition, offset } of start.offsets!.positions) {
    const name = partitionName(topic === '' && topics.length === 1 ? topics[0]! : topic, partition);
    if (offsets.has(name)) throw invalidRequest(`start.offsets names ${name} twice; remove one of them`);
    offsets.set(name, wholeNumber(`the start offset of ${name}`, offset));
  }
  return { kind: 'offsets', offsets };
}

/** Throws INVALID_REQUEST if `start` gives an offset for a partition that is not in `partitions`. */
export function checkStartPartitions(start: Start, partitions: readonly PartitionRef[]): void {
  if (start.kind !== 'offsets') return;
  const names = new Set(partitions.map(partitionKey));
  const other = [...start.offsets.keys()].find((name) => !names.has(name));
  if (other !== undefined)
    throw invalidRequest(`start.offsets names ${other}, which this stream does not read; remove it`);
}

/**
 * Resolves `start` to an offset in each partition, and returns the positions in the order of `partitions`.
 */
export async function findStart(
  client: ReadingClient,
  start: Start,
  partitions: readonly PartitionRef[],
  groupId?: string,
): Promise<PartitionPosition[]> {
  switch (start.kind) {
    case 'earliest':
      return client.lookUp(partitions, 'start', groupId);
    case 'latest':
      return client.lookUp(partitions, 'end', groupId);
    case 'time': {
      // Look up the end offsets before the timestamp. The opposite order has a race:
      // 1. The timestamp lookup finds no record.
      // 2. A producer appends a matching record.
      // 3. The end lookup returns the offset after that record, so the stream skips it.
      const ends = await client.lookUp(partitions, 'end', groupId);
      const found = await client.lookUp(partitions, { timestampMs: start.timestampMs }, groupId);
      return found.map((position, at) => (position.offset < 0 ? ends[at]! : position));
    }
    case 'offsets': {
      const [starts, ends] = await Promise.all([
        client.lookUp(partitions, 'start', groupId),
        client.lookUp(partitions, 'end', undefined, 'read_uncommitted'),
      ]);
      return ends.map((end, at) => {
        const offset = start.offsets.get(partitionKey(end));
        if (offset === undefined) return starts[at]!;
        if (offset <= end.offset) return { ...end, offset };
        const text = `the start offset of ${partitionKey(end)} is ${offset}, beyond its end at ${end.offset}; use a lower one`;
        throw new TidemarkError('OFFSET_OUT_OF_RANGE', text);
      });
    }
  }
}
