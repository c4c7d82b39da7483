// Counts the committed records from an offset to the end of a partition: the lag of a consumer group, for all
// that show one. A difference of offsets would include markers, and scheduled, aborted and compacted records.
//
// Contract: a call reads a limited part of the local logs, and each offset that it has not read counts as a
// record. Runs of offsets without records are remembered, so the count of a group that has read everything
// reaches 0 however long such a run is, and then needs no read.

import { withTimeout } from '@tidemark/async';
import { isFailure, OffsetSet, type Clock, type Failure, type OffsetInterval } from '@tidemark/core';
import type { Codecs } from '@tidemark/record';
import { CpuThrottle, type Partition, type PartitionAddress, type ReplicaManager } from '@tidemark/replica';
import { COMMITTED_RECORDS } from '../scan/job-selection.ts';
import { checkLeaderCaughtUp, READ_BYTES, scanRecords } from '../scan/scan-records.ts';

export interface RecordCounterOptions {
  readonly clock: Clock;
  readonly codecs: Codecs;
  readonly replicas: Pick<ReplicaManager, 'findPartition'>;
}

export interface CountedPosition {
  readonly address: PartitionAddress;
  /** May be before the start or after the end of the log. */
  readonly fromOffset: number;
}

export interface CountOptions {
  /** Whether to find `first`, for which a batch must be decoded. */
  readonly findsFirst?: boolean;
  /** The number of callers that repeat this call, and so share the bytes of one call. Default: 1. */
  readonly callers?: number;
}

export interface RecordCount {
  readonly ok: true;
  /** Without the records of open transactions, but with the committed records after them. */
  readonly count: number;
  readonly isUpperBound: boolean;
  readonly first: { readonly offset: number; readonly timestampMs: number } | undefined;
  readonly lastStableOffset: number;
  readonly highWatermark: number;
}

/** What one call reads of the parts that have records, in total and for one position. */
const RECORD_BYTES = { total: 4 * 1024 * 1024, perPosition: 256 * 1024 };
/** What one call reads of runs without records. The next call continues there. */
const RUN_BYTES = 256 * 1024 * 1024;
/** A call ends after this time, even if a disk has not responded. */
const COUNT_MS = 1_000;
/** The runs that are remembered for a log: the last one and the longest others. */
const MAX_RUNS = 16;

/** What is known about a log while its `version` stays the same. */
interface KnownLog {
  readonly version: number;
  /** Offsets below the last stable offset that have no committed record. */
  runs: OffsetSet;
  /** The number of the latest call that has read the log. */
  readByCall: number;
}

/** The offsets from one position to the next one in its partition, or to the high watermark. */
interface Span {
  readonly partition: Partition;
  readonly known: KnownLog;
  readonly from: number;
  readonly to: number;
  /** `count` and `first` cover the offsets before this one. */
  readTo: number;
  count: number;
  first: RecordCount['first'];
}

/** The state of one call. */
interface Reading {
  readonly findsFirst: boolean;
  readonly deadlineMs: number;
  readonly throttle: CpuThrottle;
  leftRecordBytes: number;
  leftRunBytes: number;
}

export class RecordCounter {
  readonly #options: RecordCounterOptions;
  readonly #known = new WeakMap<Partition['localLog'], KnownLog>();
  #calls = 0;

  constructor(options: RecordCounterOptions) {
    this.#options = options;
  }

  /**
   * Returns a count for each position, or the error of a broker that does not lead its partition. A partition
   * can have many positions, and no part of it is counted twice.
   */
  async count(
    positions: readonly CountedPosition[],
    { findsFirst = false, callers = 1 }: CountOptions = {},
  ): Promise<{ readonly counts: (RecordCount | Failure)[]; readonly workedMs: number }> {
    const { clock, replicas } = this.#options;
    const starts = new Map<Partition, Set<number>>();
    const found = positions.map(({ address, fromOffset }) => {
      const partition = replicas.findPartition(address);
      if (isFailure(partition)) return partition;
      const error = checkLeaderCaughtUp(partition);
      if (error !== undefined) return error;
      const from = Math.min(Math.max(fromOffset, partition.log.logStartOffset), partition.highWatermark);
      starts.set(partition, (starts.get(partition) ?? new Set<number>()).add(from));
      return { partition, from };
    });
    const spans = Array.from(starts, ([partition, offsets]) => this.#spansOf(partition, offsets));
    const reading: Reading = {
      findsFirst,
      deadlineMs: clock.monotonicMs() + COUNT_MS,
      throttle: new CpuThrottle(clock),
      leftRecordBytes: RECORD_BYTES.total / callers,
      leftRunBytes: RUN_BYTES / callers,
    };
    const unread = spans.flat().filter((span) => unreadOffsets(span) > 0);
    if (unread.length > 0)
      await withTimeout(
        clock,
        COUNT_MS,
        () => this.#readAll(unread, reading),
        () => undefined,
      );
    const totals = new Map(spans.map((all) => [all[0]!.partition, totalsOf(all)]));
    const counts = found.map((each) =>
      isFailure(each) ? each : totals.get(each.partition)!.get(each.from)!,
    );
    return { counts, workedMs: reading.throttle.workedMs };
  }

  /** Returns the spans of a partition, from its end backwards. */
  #spansOf(partition: Partition, offsets: ReadonlySet<number>): Span[] {
    const { localLog, highWatermark } = partition;
    const { version } = localLog;
    let known = this.#known.get(localLog);
    if (known?.version !== version)
      this.#known.set(localLog, (known = { version, runs: OffsetSet.EMPTY, readByCall: 0 }));
    return [...offsets]
      .sort((one, other) => other - one)
      .map((from, at, all) => {
        const to = all[at - 1] ?? highWatermark;
        return { partition, known, from, to, readTo: from, count: 0, first: undefined };
      });
  }

  async #readAll(spans: Span[], reading: Reading): Promise<void> {
    const call = ++this.#calls;
    reading.throttle.begin();
    // Logs that earlier calls had no bytes left for come first, so that busy ones cannot starve them.
    spans.sort((one, other) => one.known.readByCall - other.known.readByCall);
    for (const [at, span] of spans.entries()) {
      if (!this.#mayRead(reading)) return;
      span.known.readByCall = call;
      const shareBytes = Math.ceil(reading.leftRecordBytes / (spans.length - at));
      await this.#read(span, Math.min(shareBytes, RECORD_BYTES.perPosition), reading);
    }
  }

  #mayRead({ leftRecordBytes, leftRunBytes, deadlineMs }: Reading): boolean {
    return leftRecordBytes > 0 && leftRunBytes > 0 && this.#options.clock.monotonicMs() < deadlineMs;
  }

  /** Reads until the span ends, or until the reads with records have taken `maxBytes`. */
  async #read(span: Span, maxBytes: number, reading: Reading): Promise<void> {
    const { clock, codecs } = this.#options;
    const { partition, known, to } = span;
    const { throttle, findsFirst } = reading;
    let [leftBytes, isInRun] = [maxBytes, false];
    while (leftBytes > 0 && this.#mayRead(reading)) {
      const from = (span.readTo = Math.min(to, known.runs.complement().next(span.readTo)));
      // Small reads leave bytes for the records behind a run that follows the first ones.
      const stepBytes = isInRun ? READ_BYTES : Math.ceil(maxBytes / 4);
      const budget = { maxBytes: stepBytes, waitsForStore: 'never', reusesBuffers: true } as const;
      const range = { selection: COMMITTED_RECORDS, from, to };
      const scanned = await scanRecords({ partition, clock, codecs }, range, budget, (records) => {
        const count = records.countJobs();
        const [job] = findsFirst && span.count === 0 ? records.jobs() : [];
        span.first ??= job && { offset: job.offset, timestampMs: job.timestampMs };
        span.count += count;
        span.readTo = records.endOffset;
        isInRun = count === 0 && records.isFinal;
        if (isInRun) known.runs = withRun(known.runs, [records.firstOffset, records.endOffset]);
        return 'stop';
      });
      // A log that cannot be read still has a lag, which operators then need to see.
      if (isFailure(scanned) || scanned.readBytes === 0) return;
      if (isInRun) reading.leftRunBytes -= scanned.readBytes;
      else {
        leftBytes -= scanned.readBytes;
        reading.leftRecordBytes -= scanned.readBytes;
      }
      await throttle.keep();
    }
  }
}

const unreadOffsets = ({ known, readTo, to }: Span): number => to - readTo - known.runs.count(readTo, to);

/** Adds up the spans of a partition from its end. Returns the count for the start of each. */
function totalsOf(spans: readonly Span[]): ReadonlyMap<number, RecordCount> {
  const { partition, to: highWatermark } = spans[0]!;
  const lastStableOffset = Math.min(partition.lastStableOffset, highWatermark);
  const totals = new Map<number, RecordCount>();
  let later: RecordCount | undefined;
  for (const span of spans) {
    const unread = unreadOffsets(span);
    later = {
      ok: true,
      count: span.count + unread + (later?.count ?? 0),
      isUpperBound: unread > 0 || later?.isUpperBound === true,
      first: span.count + unread > 0 ? span.first : later?.first,
      lastStableOffset,
      highWatermark,
    };
    totals.set(span.from, later);
  }
  return totals;
}

function withRun(runs: OffsetSet, run: OffsetInterval): OffsetSet {
  const all = [...OffsetSet.fromRanges([...runs.ranges(), run]).ranges()];
  const last = all.pop()!;
  const longest = all.sort((one, other) => other[1] - other[0] - (one[1] - one[0])).slice(0, MAX_RUNS - 1);
  return OffsetSet.fromRanges([...longest, last]);
}
