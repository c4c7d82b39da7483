// The rules of a backlog limit, which applies to the sum over partitions with different leaders. Each leader decides alone, from reports of the
// others that may be outdated.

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
 * What is left of one leader's part of the free space. `total` includes `unreported`, which it has appended without the knowledge of the other
 * leaders. Each of them may have appended as much.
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
 * The newest sample from which on the records fill the limit. All older records overflow. That depends only on newer records, so leaders that remove
 * records at the same time never remove too many. Missing samples only make the position older.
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
