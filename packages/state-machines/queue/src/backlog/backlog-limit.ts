// The rules of a backlog limit. The limit applies to the sum over all partitions of a group, which can have
// different leaders. Each leader decides on its own, using possibly outdated reports from the other leaders.

export interface BacklogSize {
  readonly records: number;
  /** The size of the records' keys and values. */
  readonly bytes: number;
}

export const EMPTY_BACKLOG: BacklogSize = { records: 0, bytes: 0 };

export const addSizes = (one: BacklogSize, other: BacklogSize): BacklogSize => ({
  records: one.records + other.records,
  bytes: one.bytes + other.bytes,
});

/** Subtracts the sizes, but not below 0. */
export const subtractSizes = (one: BacklogSize, other: BacklogSize): BacklogSize => ({
  records: Math.max(0, one.records - other.records),
  bytes: Math.max(0, one.bytes - other.bytes),
});

export const reachesLimit = (size: BacklogSize, limit: BacklogSize): boolean =>
  size.records >= limit.records || size.bytes >= limit.bytes;

/**
 * Returns how much one leader may still append. The free space is divided equally among the leaders, because
 * they all append concurrently. `unreported` is what this leader has appended since its last report to the
 * other leaders. It is included in `total`, and is charged to this leader's share.
 */
export function leaderAllowance(
  total: BacklogSize,
  unreported: BacklogSize,
  leaderCount: number,
  limit: BacklogSize,
): BacklogSize {
  const left = (unit: keyof BacklogSize): number =>
    Math.max(0, Math.ceil((limit[unit] - total[unit] + unreported[unit]) / leaderCount) - unreported[unit]);
  return { records: left('records'), bytes: left('bytes') };
}

export const isExhausted = ({ records, bytes }: BacklogSize): boolean => records === 0 || bytes === 0;

/** Orders the records of all partitions by age. */
export interface BacklogPosition {
  /** When the record was appended, in ms since the Unix epoch. Never decreases within a partition. */
  readonly timestampMs: number;
  /** Identifies the partition. */
  readonly key: string;
  readonly offset: number;
}

/** A record, with the size of its partition's backlog from that record on. */
export interface BacklogSample extends BacklogSize, Omit<BacklogPosition, 'key'> {}

export const comparePositions = (one: BacklogPosition, other: BacklogPosition): number =>
  one.timestampMs - other.timestampMs ||
  (one.key === other.key ? one.offset - other.offset : one.key < other.key ? -1 : 1);

/**
 * Returns the position before which records overflow the limit, or undefined if the samples do not reach the
 * limit. The function sums the backlog from newest to oldest, and stops at the sample that reaches the limit.
 *
 * The result depends only on newer records, so leaders that remove old records concurrently never remove too
 * many. Missing samples only move the position back, so that fewer records are removed.
 */
export function overflowPosition(
  partitions: readonly { readonly key: string; readonly samples: readonly BacklogSample[] }[],
  limit: BacklogSize,
): BacklogPosition | undefined {
  const steps = partitions.flatMap(({ key, samples }) =>
    samples.map((sample, at) => ({
      ...sample,
      ...subtractSizes(sample, samples[at + 1] ?? EMPTY_BACKLOG),
      key,
    })),
  );
  let kept = EMPTY_BACKLOG;
  for (const step of steps.sort((one, other) => comparePositions(other, one))) {
    kept = addSizes(kept, step);
    if (reachesLimit(kept, limit)) return step;
  }
  return undefined;
}
