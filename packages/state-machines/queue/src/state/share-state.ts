// The stored state of a share partition, as in KIP-932: the start offset, and the states of the records after
// it. Unlike Kafka, Tidemark also stores locks, so members keep their records when the leader changes.

/** Why a record became a dead letter. The array index is persisted, so do not reorder the list. */
export const deadLetterReasons = ['rejected', 'deliveries exhausted', 'expired', 'overflow'] as const;
export type DeadLetterReason = (typeof deadLetterReasons)[number];

export type StoredRecordState = 'available' | 'acknowledged' | 'archived';

/** The stored form of a member's lock or of a retry delay. The records cannot be delivered until it ends. */
export interface StoredAcquisitionLock {
  /** When the lock or delay ends, in ms since the Unix epoch. */
  readonly timestampMs: number;
  /**
   * The remaining duration of the lock or delay when it was stored. A later leader never waits longer than
   * this, even if its clock is behind.
   */
  readonly waitMs: number;
  /** The member that holds the lock, or undefined if this is a retry delay. */
  readonly member: string | undefined;
}

/**
 * A range of consecutive records with the same stored state. It is unrelated to the record batches of the
 * log.
 */
export interface StateBatch {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly state: StoredRecordState;
  /** How often the records were delivered. */
  readonly deliveryCount: number;
  readonly lockOrDelay?: StoredAcquisitionLock | undefined;
  /** Set for archived records whose dead letters are not stored yet. */
  readonly deadLetterReason?: DeadLetterReason | undefined;
  /**
   * If set on an `available` batch, its records with at least this priority are in fact acknowledged, and the
   * rest were never delivered. Without this field, each finished urgent record in a backlog would need its
   * own batch.
   */
  readonly acknowledgedPriority?: number | undefined;
  /** The flags of the records, as in `StateRun`. Only batches in the state `available` have flags. */
  readonly flags?: number | undefined;
}

export interface ShareState {
  /** The offset of the first unfinished record, or -1 if the leader has not chosen where the group starts. */
  readonly startOffset: number;
  /** The record states, in offset order. Records that no batch covers were never delivered. */
  readonly batches: readonly StateBatch[];
}

/** Changes of the stored state. The batches replace the previous states of their records. */
export interface ShareStateChange extends ShareState {
  /** Number of finished records after the start offset, for the lag of the group (KIP-1226). */
  readonly completeCount: number;
  /**
   * For a queue: the state reflects the events before this offset of its event log. Undefined keeps the
   * stored offset.
   */
  readonly eventOffset?: number | undefined;
  /**
   * The previous start offset, set if this change moves the start back. `batches` then covers every record
   * between the new and the previous start. This field is not persisted.
   */
  readonly formerStartOffset?: number | undefined;
}

/**
 * The maximum number of state batches in one write. At up to 110 bytes per batch, four full writes fit into
 * one record.
 */
export const MAX_WRITTEN_BATCHES = 2_048;

/**
 * Divides a change into parts that are written one after the other. The state is valid after each of them:
 * the last batches come first, so that the start offset moves back only over records whose state is stored.
 */
export function splitStateChange(
  change: ShareStateChange,
  maxBatches = MAX_WRITTEN_BATCHES,
): readonly ShareStateChange[] {
  const { startOffset, completeCount, batches, eventOffset, formerStartOffset = startOffset } = change;
  if (batches.length <= maxBatches) return [change];
  const parts: ShareStateChange[] = [];
  for (let at = 0; at < batches.length; at += maxBatches) {
    const storedFrom = at === 0 ? startOffset : Math.min(formerStartOffset, batches[at]!.firstOffset);
    parts.push({
      startOffset: Math.max(startOffset, storedFrom),
      completeCount,
      ...(at === 0 && eventOffset !== undefined && { eventOffset }),
      batches: batches.slice(at, at + maxBatches),
    });
  }
  return parts.reverse();
}

/** Returns one change with the effect of these changes in their order, or undefined if there is none. */
export function mergeChanges(
  changes: readonly (ShareStateChange | undefined)[],
): ShareStateChange | undefined {
  if (changes.length <= 1) return changes[0];
  // Merge by halves. Merging the changes one by one would copy the growing list of batches once for each
  // change.
  const half = changes.length >> 1;
  const [earlier, later] = [mergeChanges(changes.slice(0, half)), mergeChanges(changes.slice(half))];
  if (earlier === undefined || later === undefined) return earlier ?? later;
  const { startOffset } = later;
  if ((earlier.batches.at(-1)?.lastOffset ?? -1) < startOffset) return later;
  return { ...later, batches: mergeBatches(earlier.batches, later.batches, startOffset) };
}

/**
 * Overlays `changed` on `batches`, and drops everything before `startOffset`. Both lists must be in offset
 * order without overlaps, and so is the result.
 */
export function mergeBatches(
  batches: readonly StateBatch[],
  changed: readonly StateBatch[],
  startOffset: number,
): readonly StateBatch[] {
  const merged: StateBatch[] = [];
  let next = 0;
  for (const batch of batches) {
    let { firstOffset } = batch;
    while (next < changed.length && changed[next]!.firstOffset <= batch.lastOffset) {
      const change = changed[next]!;
      if (change.firstOffset > firstOffset) {
        appendStateBatch(merged, { ...batch, firstOffset, lastOffset: change.firstOffset - 1 }, startOffset);
      }
      firstOffset = Math.max(firstOffset, change.lastOffset + 1);
      // This change extends beyond the current batch and may cover the next batch too, so do not consume it
      // yet.
      if (change.lastOffset > batch.lastOffset) break;
      appendStateBatch(merged, change, startOffset);
      next++;
    }
    if (firstOffset <= batch.lastOffset) appendStateBatch(merged, { ...batch, firstOffset }, startOffset);
  }
  for (; next < changed.length; next++) appendStateBatch(merged, changed[next]!, startOffset);
  return merged;
}

/**
 * Whether one of the batches contains `offset`. The batches must be in offset order, for the binary search.
 */
export function includesOffset(
  batches: readonly Pick<StateBatch, 'firstOffset' | 'lastOffset'>[],
  offset: number,
): boolean {
  let [low, high] = [0, batches.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (batches[middle]!.lastOffset < offset) low = middle + 1;
    else high = middle;
  }
  return (batches[low]?.firstOffset ?? Infinity) <= offset;
}

/** Adds a batch to the end of a list, or extends the last one. */
export function appendStateBatch(batches: StateBatch[], batch: StateBatch, startOffset = 0): void {
  if (batch.lastOffset < startOffset) return;
  const firstOffset = Math.max(batch.firstOffset, startOffset);
  const last = batches.at(-1);
  const isSame =
    last?.lastOffset === firstOffset - 1 &&
    last.state === batch.state &&
    last.deliveryCount === batch.deliveryCount &&
    last.lockOrDelay?.timestampMs === batch.lockOrDelay?.timestampMs &&
    last.lockOrDelay?.member === batch.lockOrDelay?.member &&
    last.deadLetterReason === batch.deadLetterReason &&
    last.flags === batch.flags &&
    last.acknowledgedPriority === batch.acknowledgedPriority;
  if (isSame) batches[batches.length - 1] = { ...last, lastOffset: batch.lastOffset };
  else batches.push(firstOffset === batch.firstOffset ? batch : { ...batch, firstOffset });
}
