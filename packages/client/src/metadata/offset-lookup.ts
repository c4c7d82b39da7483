// Asks partition leaders to resolve positions to offsets: the start, the end, or the first record at or after
// a timestamp.
import { partitionName, TidemarkError, type IsolationLevel } from '@tidemark/core';
import { logService } from '@tidemark/grpc';
import type { IsolationLevel as IsolationLevelWire, ListOffsetsResultOutput } from '@tidemark/messages';
import type { TopicPartition } from './cluster-info.ts';
import type { LeaderCalls } from './leader-calls.ts';
import { mergeRequests } from './merged-requests.ts';

/**
 * A position in a partition. 'end' is the offset after the last record that can be read: the high watermark,
 * or the last stable offset with `isolation.level=read_committed`.
 */
export type OffsetSpec = number | 'start' | 'end' | { readonly timestampMs: number };

export interface FoundOffset extends TopicPartition {
  /** -1 if there is no record at or after the timestamp. */
  readonly offset: number;
  /** Timestamp of the record in a lookup by time; otherwise -1. */
  readonly timestampMs: number;
  /** -1 if unknown. */
  readonly leaderEpoch: number;
}

const isWhole = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;

/**
 * Returns INVALID_REQUEST for an invalid position. -1 or NaN would otherwise wait forever or be taken for a
 * special value.
 */
export function validatePosition(at: TopicPartition, position: OffsetSpec): TidemarkError | undefined {
  const isOne =
    typeof position === 'number'
      ? isWhole(position)
      : position === 'start' || position === 'end' || isWhole(position.timestampMs);
  if (isOne) return undefined;
  const given = typeof position === 'object' ? `time ${position.timestampMs}` : `offset ${position}`;
  const text = `${partitionName(at.topic, at.partition)} has no ${given}: use 0 to 2^53 - 1, 'start', 'end' or { timestampMs }`;
  return new TidemarkError('INVALID_REQUEST', text);
}

/** Throws the error that `validatePosition` returns. */
export function checkPosition(at: TopicPartition, position: OffsetSpec): void {
  const wrong = validatePosition(at, position);
  if (wrong !== undefined) throw wrong;
}

/**
 * With tiered storage, 'local-start' is the first offset on the leader's disk, 'last-uploaded' the last
 * record in the object store, and 'next-upload' the first record that waits for its upload. The last two find
 * offset -1 if there is no such record.
 */
export type LookupSpec =
  | Exclude<OffsetSpec, number>
  | 'max-timestamp'
  | 'local-start'
  | 'last-uploaded'
  | 'next-upload';

const SPECIAL_TIMESTAMPS = {
  end: -1,
  start: -2,
  'max-timestamp': -3,
  'local-start': -4,
  'last-uploaded': -5,
  'next-upload': -6,
} as const;

export const wireTimestamp = (spec: LookupSpec): number =>
  typeof spec === 'string' ? SPECIAL_TIMESTAMPS[spec] : spec.timestampMs;

export const wireIsolationLevel = (level: IsolationLevel): IsolationLevelWire =>
  level === 'read_committed' ? 'ISOLATION_LEVEL_READ_COMMITTED' : 'ISOLATION_LEVEL_READ_UNCOMMITTED';

type LookupTarget = TopicPartition & { readonly spec: LookupSpec };

/** Looks up offsets, and returns them in the order of `targets`. */
export type OffsetLookup = (
  targets: readonly LookupTarget[],
  timeoutMs: number,
) => Promise<(FoundOffset & { readonly isBound?: true })[]>;

/** Runs a single `offsetLookup`. */
export const lookUpOffsets = (
  calls: LeaderCalls,
  targets: readonly LookupTarget[],
  timeoutMs: number,
  isolationLevel?: IsolationLevel,
): Promise<FoundOffset[]> => offsetLookup(calls, isolationLevel)(targets, timeoutMs);

/**
 * Returns a lookup whose simultaneous calls share their requests. With `read_committed`, partitions end at
 * their last stable offset. If the group `groupId` is bound to a topic, the result is instead the offset at
 * which its first binding took effect, and `isBound` is set.
 */
export function offsetLookup(
  calls: LeaderCalls,
  isolationLevel: IsolationLevel = 'read_uncommitted',
  groupId?: string,
): OffsetLookup {
  const request = mergeRequests<LookupTarget, ListOffsetsResultOutput>((channel, group, groupTimeoutMs) =>
    channel.unary(
      logService.ListOffsets,
      {
        partitions: group.map(({ topic, partition, spec }) => ({
          topic,
          partition,
          timestampMs: wireTimestamp(spec),
          currentLeaderEpoch: calls.leaderEpoch({ topic, partition }),
        })),
        isolationLevel: wireIsolationLevel(isolationLevel),
        ...(groupId === undefined ? {} : { groupId }),
      },
      { timeoutMs: groupTimeoutMs },
    ),
  );
  return async (targets, timeoutMs) => {
    const responses = await calls.call(targets, request, timeoutMs);
    return responses.map(({ topic, partition, offset, timestampMs, leaderEpoch, bound }, index) => {
      const spec = targets[index]!.spec;
      return {
        topic,
        partition,
        offset,
        leaderEpoch,
        timestampMs: spec === 'start' || spec === 'end' ? -1 : timestampMs,
        ...(bound ? { isBound: true } : {}),
      };
    });
  };
}
