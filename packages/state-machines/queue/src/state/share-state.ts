// What is stored about a share partition, with Kafka's meaning (KIP-932): the start offset, and the states of the records after it. Locks are
// stored, too, so that members keep their records when the leader changes. In Kafka, others get them at once.

/** Why a record is not delivered again. Their positions are stored. */
export const deadLetterReasons = ['rejected', 'deliveries exhausted', 'expired', 'overflow'] as const;
export type DeadLetterReason = (typeof deadLetterReasons)[number];

export type StoredRecordState = 'available' | 'acknowledged' | 'archived';

/** Until when records cannot be delivered: a member has locked them, or they wait for their next delivery. */
export interface StoredAcquisitionLock {
  /** In ms since the Unix epoch. */
  readonly timestampMs: number;
  /** How long the hold still lasted when the state was stored, in ms. A later leader does not wait longer, even if its clock is behind. */
  readonly waitMs: number;
  /** Undefined if the records wait for their next delivery. */
  readonly member: string | undefined;
}

/** Neighboring records with the same state. */
export interface StateBatch {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly state: StoredRecordState;
  /** How often the records were delivered. */
  readonly deliveryCount: number;
  readonly hold?: StoredAcquisitionLock | undefined;
  /** Set for archived records whose dead letters are not stored yet. */
  readonly deadLetterReason?: DeadLetterReason | undefined;
  /**
   * Only for available records that were never delivered: those with this priority or a higher one are acknowledged. Otherwise, each urgent
   * record in a backlog would need a batch of its own.
   */
  readonly acknowledgedPriority?: number | undefined;
  /** Only for available records: the marks of `StateRun`. */
  readonly marks?: number | undefined;
}

export interface ShareState {
  /** The first unfinished record. -1: not decided yet. */
  readonly startOffset: number;
  /** In offset order. Records between and after the batches were never delivered. */
  readonly batches: readonly StateBatch[];
}

/** Changes of the stored state. The batches replace the previous states of their records. */
export interface ShareStateChange extends ShareState {
  /** Number of finished records after the start offset, for the lag of the group (KIP-1226). */
  readonly completeCount: number;
  /** For a queue: the state reflects the events before this offset of its event log. Undefined keeps the stored offset. */
  readonly eventOffset?: number | undefined;
  /** Set if the start offset moves back. The batches then contain all records up to the former one. Not stored. */
  readonly formerStartOffset?: number | undefined;
}

/** With up to 110 bytes each, they fit into a record four times. */
export const MAX_WRITTEN_BATCHES = 2_048;

/**
 * Divides a change into parts that are written one after the other. The state is valid after each of them: the last batches come first, so that
 * the start offset moves back only over records whose state is stored.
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
  // Merging one after the other would copy the batches of a growing state once for each change.
  const half = changes.length >> 1;
  const [earlier, later] = [mergeChanges(changes.slice(0, half)), mergeChanges(changes.slice(half))];
  if (earlier === undefined || later === undefined) return earlier ?? later;
  const { startOffset } = later;
  if ((earlier.batches.at(-1)?.lastOffset ?? -1) < startOffset) return later;
  return { ...later, batches: mergeBatches(earlier.batches, later.batches, startOffset) };
}

/** The batches with changed ones, from `startOffset` on. Both lists are in offset order without overlaps, and so is the result. */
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
      // It may cover the next batch, too.
      if (change.lastOffset > batch.lastOffset) break;
      appendStateBatch(merged, change, startOffset);
      next++;
    }
    if (firstOffset <= batch.lastOffset) appendStateBatch(merged, { ...batch, firstOffset }, startOffset);
  }
  for (; next < changed.length; next++) appendStateBatch(merged, changed[next]!, startOffset);
  return merged;
}

/** The batches are in offset order. */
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
    last.hold?.timestampMs === batch.hold?.timestampMs &&
    last.hold?.member === batch.hold?.member &&
    last.deadLetterReason === batch.deadLetterReason &&
    last.marks === batch.marks &&
    last.acknowledgedPriority === batch.acknowledgedPriority;
  if (isSame) batches[batches.length - 1] = { ...last, lastOffset: batch.lastOffset };
  else batches.push(firstOffset === batch.firstOffset ? batch : { ...batch, firstOffset });
}
