// Compares receipts with the current contents of the partitions. Each window of receipts is sorted by
// partition and offset, so that partitions are read sequentially and about once. Records that are not at
// their offset are then searched for nearby. Only the counts are kept between windows.
import { partitionName, TidemarkError } from '@tidemark/core';
import { MAX_RECORDS_PER_LINE } from './receipt-line.ts';
import type { NumberedReceipt } from './receipt-windows.ts';

/** Reads the partitions of a cluster. */
export interface LogReader {
  /** Returns the current topic with this name, or undefined if there is none. */
  topic(name: string): Promise<{ readonly topicId: string; readonly partitions: number } | undefined>;
  /** Returns the log start offset and the high watermark. */
  bounds(topic: string, partition: number): Promise<LogBounds>;
  /**
   * Yields the records from `fromOffset` (inclusive) to `toOffset` (exclusive) in order. Unreadable records
   * have the checksum -1. Throws OFFSET_OUT_OF_RANGE if the log start has passed `fromOffset` in the
   * meantime.
   */
  read(
    topic: string,
    partition: number,
    fromOffset: number,
    toOffset: number,
  ): AsyncIterable<RecordChecksums>;
  /**
   * Yields the checksums of the records that were forwarded to the topics for the unroutable records of this
   * partition, as they were sent.
   */
  forwarded?(topic: string, partition: number): AsyncIterable<readonly number[]>;
}

export interface LogBounds {
  readonly startOffset: number;
  readonly endOffset: number;
}

export interface RecordChecksums {
  readonly offsets: readonly number[];
  readonly checksums: readonly number[];
}

export type ReceiptVerdict =
  /** The record has the acknowledged content, and is at its offset or in the topic for unroutable records. */
  | 'ok'
  /** The offset does not exist, and the content was not found nearby. */
  | 'lost'
  /** The content was found at another offset nearby. */
  | 'moved'
  /** The offset has different content. */
  | 'changed'
  /**
   * The offset is below the log start. The record was deleted by retention or on request, so it cannot be
   * verified.
   */
  | 'expired'
  /** The receipt has no offset. */
  | 'unplaced';

export const RECEIPT_VERDICTS: readonly ReceiptVerdict[] = [
  'ok',
  'lost',
  'moved',
  'changed',
  'expired',
  'unplaced',
];

/** Consecutive records of one receipt with the same verdict. */
export interface VerifyFinding {
  readonly verdict: Exclude<ReceiptVerdict, 'ok'>;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly count: number;
  /** The leader epoch of the acknowledgement. */
  readonly leaderEpoch: number;
  readonly inSyncReplicas: readonly number[];
  readonly onDisk: boolean;
  /** Line number in the receipt file. */
  readonly line: number;
  /** The new offset of the first record, for the verdict `moved`. */
  readonly movedTo?: number;
  readonly detail: string;
}

export interface VerifierOptions {
  readonly reader: LogReader;
  /** Maximum distance to search for a record in both directions, in offsets. */
  readonly searchOffsets: number;
  readonly onFinding: (finding: VerifyFinding) => Promise<void>;
  readonly onRead?: ((records: number) => void) | undefined;
}

export interface VerifyResult {
  /** Number of lines. */
  readonly receipts: number;
  readonly records: Readonly<Record<ReceiptVerdict, number>>;
}

/**
 * If the gap between two receipts is at most this many offsets, the reader reads through it. Otherwise it
 * skips the gap.
 */
const READ_THROUGH = 2_000;
/** Maximum range of receipts in one search, in offsets. */
const SEARCH_TOGETHER = 20_000;
/** Maximum number of attempts if the log start advances during the reads. */
const TRIES = 5;

/** The state of an offset. 0 means that there is no record. */
const FOUND = 1;
const OTHER = 2;
const UNREADABLE = 3;

interface Check {
  readonly receipt: NumberedReceipt;
  /** The state of each record: FOUND, OTHER, UNREADABLE or 0. */
  readonly states: Uint8Array;
  /** The new offsets of records that were found elsewhere, by index. */
  readonly movedTo: Map<number, number>;
}

export class ReceiptVerifier {
  readonly #options: VerifierOptions;
  readonly #counts: Record<ReceiptVerdict, number> = {
    ok: 0,
    lost: 0,
    moved: 0,
    changed: 0,
    expired: 0,
    unplaced: 0,
  };
  #receipts = 0;

  constructor(options: VerifierOptions) {
    this.#options = options;
  }

  get result(): VerifyResult {
    return { receipts: this.#receipts, records: { ...this.#counts } };
  }

  async verify(window: readonly NumberedReceipt[]): Promise<void> {
    this.#receipts += window.length;
    const byPartition = new Map<string, NumberedReceipt[]>();
    for (const receipt of window) {
      if (receipt.baseOffset < 0) {
        await this.#notify(
          receipt,
          'unplaced',
          0,
          receipt.count,
          'the leader had stored it already and did not return the offset',
        );
        continue;
      }
      const name = `${receipt.topicId}/${partitionName(receipt.topic, receipt.partition)}`;
      const known = byPartition.get(name);
      if (known === undefined) byPartition.set(name, [receipt]);
      else known.push(receipt);
    }
    for (const receipts of byPartition.values()) await this.#verifyPartition(receipts);
  }

  async #verifyPartition(receipts: readonly NumberedReceipt[]): Promise<void> {
    const { topic, topicId, partition } = receipts[0]!;
    const found = await this.#options.reader.topic(topic);
    const gone =
      found === undefined
        ? 'the topic does not exist'
        : topicId !== '' && found.topicId !== topicId
          ? `the topic was deleted; a topic with the same name was created (${found.topicId})`
          : partition >= found.partitions
            ? `the topic has ${found.partitions} partitions`
            : undefined;
    if (gone !== undefined) {
      for (const receipt of receipts) await this.#notify(receipt, 'lost', 0, receipt.count, gone);
      return;
    }
    const sorted = receipts.toSorted((a, b) => a.baseOffset - b.baseOffset || a.line - b.line);
    for (let tries = 1; ; tries++) {
      const bounds = await this.#options.reader.bounds(topic, partition);
      const checks = sorted.map((receipt): Check => {
        return { receipt, states: new Uint8Array(receipt.count), movedTo: new Map() };
      });
      try {
        await this.#compare(checks, bounds);
        await this.#findForwarded(checks, bounds);
        await this.#search(checks, bounds);
      } catch (error) {
        // Retention has deleted records in the meantime. With new bounds they count as expired.
        if (tries < TRIES && error instanceof TidemarkError && error.error === 'OFFSET_OUT_OF_RANGE')
          continue;
        throw error;
      }
      for (const check of checks) await this.#evaluate(check, bounds);
      return;
    }
  }

  /** Reads the range of the receipts once. `checks` must be sorted by offset and may overlap. */
  async #compare(checks: readonly Check[], { startOffset, endOffset }: LogBounds): Promise<void> {
    for (const span of spansOf(checks, READ_THROUGH)) {
      const from = Math.max(span.from, startOffset);
      const to = Math.min(span.to, endOffset);
      if (from >= to) continue;
      const { topic, partition } = span.checks[0]!.receipt;
      let active: Check[] = [];
      let next = 0;
      for await (const { offsets, checksums } of this.#options.reader.read(topic, partition, from, to)) {
        for (let index = 0; index < offsets.length; index++) {
          const offset = offsets[index]!;
          while (next < span.checks.length && span.checks[next]!.receipt.baseOffset <= offset) {
            active.push(span.checks[next++]!);
          }
          if (active.some((check) => endOf(check) <= offset)) {
            active = active.filter((check) => endOf(check) > offset);
          }
          for (const { receipt, states } of active) {
            const at = offset - receipt.baseOffset;
            if (receipt.checksums[at] === checksums[index]) states[at] = FOUND;
            else states[at] = checksums[index]! < 0 ? UNREADABLE : OTHER;
          }
        }
        this.#options.onRead?.(offsets.length);
      }
    }
  }

  /** A forwarded record leaves a gap in the log. Each record of the target accounts for one gap. */
  async #findForwarded(checks: readonly Check[], { startOffset, endOffset }: LogBounds): Promise<void> {
    const gaps = new Map<number, { readonly states: Uint8Array; readonly at: number }[]>();
    for (const { receipt, states } of checks) {
      states.forEach((state, at) => {
        const offset = receipt.baseOffset + at;
        if (state !== 0 || offset < startOffset || offset >= endOffset) return;
        const checksum = receipt.checksums[at]!;
        if (!gaps.has(checksum)) gaps.set(checksum, []);
        gaps.get(checksum)!.push({ states, at });
      });
    }
    if (gaps.size === 0) return;
    const { topic, partition } = checks[0]!.receipt;
    for await (const checksums of this.#options.reader.forwarded?.(topic, partition) ?? []) {
      for (const checksum of checksums) {
        const equal = gaps.get(checksum);
        if (equal === undefined) continue;
        const { states, at } = equal.pop()!;
        states[at] = FOUND;
        if (equal.length === 0) gaps.delete(checksum);
      }
      if (gaps.size === 0) return;
    }
  }

  /**
   * Searches nearby offsets for records that are not at their place. Receipts close to each other share one
   * search.
   */
  async #search(checks: readonly Check[], { startOffset, endOffset }: LogBounds): Promise<void> {
    const { searchOffsets, reader } = this.#options;
    const isDamaged = ({ receipt, states }: Check): boolean =>
      states.some((state, at) => state !== FOUND && receipt.baseOffset + at >= startOffset);
    for (const span of spansOf(checks.filter(isDamaged), 2 * searchOffsets, SEARCH_TOGETHER)) {
      const from = Math.max(startOffset, span.from - searchOffsets);
      const to = Math.min(endOffset, span.to + searchOffsets);
      if (from >= to) continue;
      const { topic, partition } = span.checks[0]!.receipt;
      // An offset that matches its own receipt cannot be the new place of another record.
      const taken = new Set<number>();
      for (let index = firstReaching(checks, from); index < checks.length; index++) {
        const { receipt, states } = checks[index]!;
        if (receipt.baseOffset >= to) break;
        states.forEach((state, at) => {
          if (state === FOUND) taken.add(receipt.baseOffset + at);
        });
      }
      const places = new Map<number, number[]>();
      for await (const { offsets, checksums } of reader.read(topic, partition, from, to)) {
        for (let index = 0; index < offsets.length; index++) {
          const offset = offsets[index]!;
          const checksum = checksums[index]!;
          if (checksum < 0 || taken.has(offset)) continue;
          const known = places.get(checksum);
          if (known === undefined) places.set(checksum, [offset]);
          else known.push(offset);
        }
      }
      for (const { receipt, states, movedTo } of span.checks) {
        states.forEach((state, at) => {
          const offset = receipt.baseOffset + at;
          if (state === FOUND || offset < startOffset) return;
          const near = places
            .get(receipt.checksums[at]!)
            ?.filter((place) => Math.abs(place - offset) <= searchOffsets)
            .sort((a, b) => Math.abs(a - offset) - Math.abs(b - offset))[0];
          if (near !== undefined) movedTo.set(at, near);
        });
      }
    }
  }

  async #evaluate({ receipt, states, movedTo }: Check, { startOffset, endOffset }: LogBounds): Promise<void> {
    const verdictAt = (at: number): ReceiptVerdict => {
      if (states[at] === FOUND) return 'ok';
      if (receipt.baseOffset + at < startOffset) return 'expired';
      if (movedTo.has(at)) return 'moved';
      return states[at] === 0 ? 'lost' : 'changed';
    };
    for (let at = 0; at < receipt.count;) {
      const verdict = verdictAt(at);
      const offset = receipt.baseOffset + at;
      const isBeyond = offset >= endOffset;
      const target = movedTo.get(at);
      let end = at + 1;
      while (
        end < receipt.count &&
        verdictAt(end) === verdict &&
        (verdict !== 'changed' || states[end] === states[at]) &&
        receipt.baseOffset + end >= endOffset === isBeyond &&
        (verdict !== 'moved' || movedTo.get(end) === target! + end - at)
      ) {
        end += 1;
      }
      if (verdict === 'ok') this.#counts.ok += end - at;
      else {
        const detail = {
          lost: isBeyond ? `the log ends at ${endOffset}` : 'the offset is missing in the log',
          moved: `now at offset ${target ?? -1}`,
          changed: states[at] === OTHER ? 'the offset has another record' : 'the record is corrupt',
          expired: `the log starts at ${startOffset}`,
          unplaced: '',
        }[verdict];
        await this.#notify(receipt, verdict, at, end - at, detail, target);
      }
      at = end;
    }
  }

  async #notify(
    receipt: NumberedReceipt,
    verdict: Exclude<ReceiptVerdict, 'ok'>,
    at: number,
    count: number,
    detail: string,
    movedTo?: number,
  ): Promise<void> {
    this.#counts[verdict] += count;
    const { topic, partition, baseOffset, leaderEpoch, inSyncReplicas, onDisk, line } = receipt;
    await this.#options.onFinding({
      verdict,
      topic,
      partition,
      offset: baseOffset < 0 ? -1 : baseOffset + at,
      count,
      leaderEpoch,
      inSyncReplicas,
      onDisk,
      line,
      ...(verdict === 'moved' && movedTo !== undefined ? { movedTo } : {}),
      detail,
    });
  }
}

interface Span {
  readonly from: number;
  to: number;
  readonly checks: Check[];
}

function endOf({ receipt }: Check): number {
  return receipt.baseOffset + receipt.count;
}

/** Binary search for the first check that can contain `offset`. `checks` must be sorted by base offset. */
function firstReaching(checks: readonly Check[], offset: number): number {
  let low = 0;
  let high = checks.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (checks[middle]!.receipt.baseOffset + MAX_RECORDS_PER_LINE > offset) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** Groups checks that are at most `gap` offsets apart into spans of up to `maxOffsets`. */
function spansOf(checks: readonly Check[], gap: number, maxOffsets = Infinity): readonly Span[] {
  const spans: Span[] = [];
  for (const check of checks) {
    const last = spans.at(-1);
    const from = check.receipt.baseOffset;
    if (last !== undefined && from <= last.to + gap && endOf(check) - last.from <= maxOffsets) {
      last.to = Math.max(last.to, endOf(check));
      last.checks.push(check);
    } else spans.push({ from, to: endOf(check), checks: [check] });
  }
  return spans;
}
