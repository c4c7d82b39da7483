// Checks the content of a log after a crash. Rules:
//
//   P1  everything promised to be durable is present       P2  with identical bytes at its offset
//   P3  nothing is present that was not appended           P4  the order is that of the appends
//   P5  offsets are dense
//
// P4 follows from P2 and P3, because the model's offsets are in append order.

import type { PartitionLog } from '@tidemark/log';
import {
  batchBaseOffset,
  batchCrcIsValid,
  batchIsControl,
  batchLastOffset,
  batchMaxTimestamp,
  batchRecordCount,
  batchSizeBytes,
} from '@tidemark/record';
import { type DurabilityExpectation, type ModelBatch } from './log-model.ts';

/** The content of a log, as read by a consumer. */
export interface LogView {
  readonly startOffset: number;
  readonly endOffset: number;
  /** All batches, beginning with the one that contains the start offset. */
  readonly bytes: Uint8Array;
}

export interface FoundBatch {
  readonly baseOffset: number;
  readonly lastOffset: number;
  readonly bytes: Uint8Array;
}

export function parseBatches(bytes: Uint8Array): FoundBatch[] {
  const found: FoundBatch[] = [];
  for (let at = 0; at < bytes.length;) {
    const end = at + batchSizeBytes(bytes, at);
    const baseOffset = batchBaseOffset(bytes, at);
    found.push({ baseOffset, lastOffset: batchLastOffset(bytes, at), bytes: bytes.subarray(at, end) });
    at = end;
  }
  return found;
}

/** Describes all violations. Empty if the log is correct. */
export function logViolations(view: LogView, expected: DurabilityExpectation): string[] {
  const faults: string[] = [];
  const { startOffset, endOffset } = view;
  const found = parseBatches(view.bytes);
  if (startOffset < expected.startAtLeast || startOffset > expected.startAtMost) {
    faults.push(`the log starts at ${startOffset}, not in ${expected.startAtLeast}..${expected.startAtMost}`);
  }
  const promised = Math.max(startOffset, expected.durableEnd);
  if (endOffset < promised)
    faults.push(`P1 lost-write: ends at ${endOffset}, but ${promised} was acknowledged`);
  const highest = Math.max(startOffset, expected.highestEnd);
  if (endOffset > highest) faults.push(`P3 phantom: ends at ${endOffset}, appended up to ${highest}`);
  faults.push(...densityFaults(found, startOffset, endOffset));
  const allowed = new Map<number, ModelBatch[]>();
  for (const batch of [...expected.leaving, ...expected.batches]) {
    const known = allowed.get(batch.baseOffset);
    if (known === undefined) allowed.set(batch.baseOffset, [batch]);
    else known.push(batch);
  }
  for (const batch of found) {
    if (!batchCrcIsValid(batch.bytes, 0)) faults.push(`P2: the batch at ${batch.baseOffset} fails its CRC`);
    const candidates = allowed.get(batch.baseOffset) ?? [];
    if (!candidates.some((candidate) => Buffer.compare(candidate.stored, batch.bytes) === 0)) {
      const rule = candidates.length === 0 ? 'P3 phantom' : 'P2 inconsistent-offsets';
      faults.push(`${rule}: ${batch.baseOffset}..${batch.lastOffset} differs from the appended batch`);
    }
  }
  const present = new Map(found.map((batch) => [batch.baseOffset, batch]));
  for (const batch of expected.batches) {
    if (batch.lastOffset < startOffset || batch.baseOffset >= expected.durableEnd) continue;
    const existing = present.get(batch.baseOffset);
    if (existing === undefined)
      faults.push(`P1 lost-write: ${batch.baseOffset}..${batch.lastOffset} is missing`);
    else if (Buffer.compare(existing.bytes, batch.stored) !== 0) {
      faults.push(`P2: ${batch.baseOffset}..${batch.lastOffset} has different bytes`);
    }
  }
  return faults;
}

/**
 * Looks up the largest timestamp of every batch. Each lookup must find the first batch that is not older.
 * Markers have no records.
 */
export async function timestampViolations(log: PartitionLog, bytes: Uint8Array): Promise<string[]> {
  const batches = parseBatches(bytes).filter(
    (batch) => batchRecordCount(batch.bytes) > 0 && !batchIsControl(batch.bytes),
  );
  const faults: string[] = [];
  for (const timestamp of new Set(batches.map((batch) => batchMaxTimestamp(batch.bytes)))) {
    const first = batches.find((batch) => batchMaxTimestamp(batch.bytes) >= timestamp)!;
    const offset = (await log.offsetForTimestamp(timestamp, log.logEndOffset))?.offset ?? -1;
    if (offset >= first.baseOffset && offset <= first.lastOffset) continue;
    faults.push(`timestamp ${timestamp} is at ${first.baseOffset}..${first.lastOffset}, not at ${offset}`);
  }
  return faults;
}

/** Describes how a log has changed although it should not have. `what` is the reason of the comparison. */
export function viewDifferences(before: LogView, after: LogView, what: string): string[] {
  const range = ({ startOffset, endOffset }: LogView): string => `${startOffset}..${endOffset}`;
  if (range(before) !== range(after)) return [`${what}: ${range(before)} became ${range(after)}`];
  return Buffer.compare(before.bytes, after.bytes) === 0 ? [] : [`${what}: different bytes`];
}

function densityFaults(found: readonly FoundBatch[], startOffset: number, endOffset: number): string[] {
  const faults: string[] = [];
  let next = found[0]?.baseOffset ?? endOffset;
  if (next > startOffset)
    faults.push(`P5: the first batch begins at ${next}, above the start ${startOffset}`);
  for (const batch of found) {
    if (batch.baseOffset !== next) faults.push(`P5: ${batch.baseOffset} follows instead of ${next}`);
    next = batch.lastOffset + 1;
  }
  if (next !== endOffset) faults.push(`P5: the last batch ends at ${next}, the log at ${endOffset}`);
  return faults;
}
