// Finds the available record with the highest priority. To avoid scanning all records, the index counts the
// available records for each priority level and block of offsets.
//
// With aging, each priority level makes a record count as older by a fixed time, and the oldest record goes
// first. A record with a low priority can therefore be overtaken only for a limited time. Age is tracked per
// block of 1,024 offsets, not per record.

import { mergeRuns, type MergedRun } from './merged-runs.ts';
import { DEFAULT_PRIORITY, PRIORITY_LEVELS, type PrioritizedRecords } from './prioritized-records.ts';
import {
  ACKNOWLEDGED,
  AVAILABLE,
  OFFSETS_PER_BLOCK,
  blockOf,
  type RecordStates,
  type StateRun,
} from './record-states.ts';

interface Block {
  readonly index: number;
  /**
   * The priority of each record plus 1. An entry is 0 if the offset has not been inspected or has no record.
   */
  levels: Uint8Array;
  /** Number of available records by level. */
  readonly available: number[];
  /**
   * The approximate time at which the block's records were written, in ms since the Unix epoch, or -1 if it
   * has no record yet. Blocks that are filled from the same read share the timestamp of that read's first
   * record.
   */
  timestampMs: number;
  /** Cached number of batches that this block takes in the stored state. */
  batches: number;
  /**
   * Whether the block's records have different priorities. Only then can `mergeRuns` reduce the number of
   * runs.
   */
  isMixed: boolean;
}

/**
 * Estimated memory of the objects for one block, in this index and in `RecordStates`, excluding typed arrays.
 */
const BLOCK_BYTES = 320;
/**
 * Estimated memory of the priority and state arrays of a block with several priorities. A block with one
 * priority uses shared arrays, except while its records are being delivered.
 */
const MIXED_BYTES = 2 * OFFSETS_PER_BLOCK + 400;
/**
 * One read-only `levels` array for each priority, shared by all full blocks whose records have only that
 * priority.
 */
const UNIFORM: readonly Uint8Array[] = Array.from({ length: PRIORITY_LEVELS }, (_, level) =>
  new Uint8Array(OFFSETS_PER_BLOCK).fill(level + 1),
);

export class PriorityLevels {
  readonly #states: RecordStates;
  /** Map from block index to block, in offset order. Blocks with only acknowledged records are left out. */
  readonly #blocks = new Map<number, Block>();
  /** Number of available records by level. */
  readonly #available = Array.from({ length: PRIORITY_LEVELS }, () => 0);
  /**
   * For each priority, the block index at which a search starts. No earlier block has an available record of
   * that priority.
   */
  readonly #firstBlocks = Array.from({ length: PRIORITY_LEVELS }, () => Infinity);
  /** Blocks whose `batches` are outdated. */
  readonly #uncounted = new Set<Block>();
  #batches = 0;
  #mixedBlocks = 0;
  /** The offset after the last record that was added. */
  #end = 0;
  #agingMs = Infinity;
  /** Caches the result of `firstAvailable` until the next change. */
  #first: { readonly offset: number | undefined } | undefined;

  constructor(states: RecordStates) {
    this.#states = states;
  }

  get sizeBytes(): number {
    return this.#blocks.size * BLOCK_BYTES + this.#mixedBlocks * MIXED_BYTES;
  }

  /**
   * Indexes the records from `first` to `last`. They must be in the window, and follow all records that were
   * added before.
   */
  add(
    first: number,
    last: number,
    { offsets, levels, absent, timestampMs, agingMs }: PrioritizedRecords,
  ): void {
    if (first > last) return;
    this.#first = undefined;
    this.#agingMs = agingMs;
    this.#end = last + 1;
    const blocks: Block[] = [];
    for (let at = first; at <= last; at = (blockOf(at) + 1) * OFFSETS_PER_BLOCK) {
      // Create no block for fully acknowledged offsets. Retention can leave a gap of a billion offsets after
      // an old job, and that gap must not take memory.
      if (this.#states.isBlockAcknowledged(at) && this.#blockAt(at) === undefined) continue;
      const block = this.#open(at, timestampMs);
      block.levels.fill(
        DEFAULT_PRIORITY + 1,
        at % OFFSETS_PER_BLOCK,
        last + 1 - block.index * OFFSETS_PER_BLOCK,
      );
      this.#uncounted.add(block);
      blocks.push(block);
    }
    for (let at = 0; at < offsets.length; at++) {
      const offset = offsets[at]!;
      const block = offset >= first ? this.#blockAt(offset) : undefined;
      if (block !== undefined) block.levels[offset % OFFSETS_PER_BLOCK] = levels[at]! + 1;
    }
    for (const { firstOffset, lastOffset } of absent) {
      for (const run of this.#runs(Math.max(first, firstOffset), lastOffset)) {
        // An absent offset that is not acknowledged was delivered before its record was removed from the log,
        // so it keeps a priority.
        if (run.state !== ACKNOWLEDGED) continue;
        this.#blockAt(run.first)?.levels.fill(
          0,
          run.first % OFFSETS_PER_BLOCK,
          (run.last % OFFSETS_PER_BLOCK) + 1,
        );
      }
    }
    for (const run of this.#runs(first, last)) if (run.state === AVAILABLE) this.#count(run, 1);
    for (const block of blocks) {
      this.#checkMixed(block.index, first, last);
      if (block.index < blockOf(last + 1)) this.#share(block);
      this.#dropIfAcknowledged(block.index);
    }
  }

  /** Called after the state of a run has changed to `state`. */
  changed(run: StateRun, state: StateRun['state']): void {
    const block = this.#blockAt(run.first);
    if (block === undefined) return;
    this.#uncounted.add(block);
    if (run.state === state) return;
    if (run.state === AVAILABLE) this.#count(run, -1);
    else if (state === AVAILABLE) this.#count(run, 1);
    if (state === ACKNOWLEDGED) this.#dropIfAcknowledged(block.index);
  }

  /** The available record to deliver next. */
  get firstAvailable(): number | undefined {
    this.#first ??= { offset: this.#find() };
    return this.#first.offset;
  }

  /** The priority of a record. Undefined if it was not inspected, or if there is no record at this offset. */
  levelAt(offset: number): number | undefined {
    return levelIn(this.#blockAt(offset), offset);
  }

  /**
   * The priority of `firstAvailable`, plus the levels that it has gained by its age at the wall-clock time
   * `nowMs`.
   */
  urgency(nowMs: number): number | undefined {
    const offset = this.firstAvailable;
    if (offset === undefined) return undefined;
    const { timestampMs } = this.#blockAt(offset)!;
    const ageMs = timestampMs < 0 ? 0 : Math.max(0, nowMs - timestampMs);
    return this.levelAt(offset)! + Math.floor(ageMs / this.#agingMs);
  }

  /**
   * Returns the merged runs to persist for the block that contains `offset`, which must be in the window.
   * Returns undefined if the offset is not indexed or the block has only one priority, so that runs are
   * stored unmerged.
   */
  mergedRunsAround(offset: number): readonly MergedRun[] | undefined {
    const block = offset < this.#end ? this.#blockAt(offset) : undefined;
    return block?.isMixed === true ? this.#mergeBlock(block) : undefined;
  }

  /** Returns an upper bound on the number of batches that the inspected records take in the stored state. */
  countBatches(): number {
    for (const block of this.#uncounted) {
      if (block.isMixed) this.#mergeBlock(block);
      else this.#counted(block, this.#states.countRunsIn(block.index));
    }
    return this.#batches;
  }

  /** Frees the blocks before the start of the window. */
  advance(): void {
    const first = blockOf(this.#states.start);
    for (const [index, block] of this.#blocks) {
      if (index >= first) return;
      this.#drop(block);
    }
  }

  #dropIfAcknowledged(index: number): void {
    if (!this.#states.isBlockAcknowledged((index + 1) * OFFSETS_PER_BLOCK - 1)) return;
    this.#drop(this.#blocks.get(index)!);
    const previous = this.#blocks.get(index - 1);
    if (previous !== undefined) this.#uncounted.add(previous);
  }

  #drop(block: Block): void {
    this.#blocks.delete(block.index);
    this.#uncounted.delete(block);
    this.#batches -= block.batches;
    if (!UNIFORM.includes(block.levels)) this.#mixedBlocks -= 1;
  }

  #blockAt(offset: number): Block | undefined {
    return this.#blocks.get(blockOf(offset));
  }

  #open(offset: number, timestampMs: number): Block {
    let block = this.#blockAt(offset);
    if (block === undefined) {
      const available = this.#available.map(() => 0);
      block = {
        index: blockOf(offset),
        levels: new Uint8Array(OFFSETS_PER_BLOCK),
        available,
        timestampMs,
        batches: 0,
        isMixed: false,
      };
      this.#blocks.set(block.index, block);
      this.#mixedBlocks += 1;
    }
    if (block.timestampMs < 0) block.timestampMs = timestampMs;
    return block;
  }

  /**
   * Sets `isMixed` if the records just added to a block differ in priority from each other or from the
   * preceding record.
   */
  #checkMixed(index: number, first: number, last: number): void {
    const block = this.#blocks.get(index)!;
    const base = index * OFFSETS_PER_BLOCK;
    const added = block.levels.subarray(
      Math.max(first - 1, base, this.#states.start) - base,
      last + 1 - base,
    );
    block.isMixed ||= added.some((level) => level !== added[0]);
  }

  /**
   * Saves memory for a full block whose records all have one priority, by replacing its array with the shared
   * one.
   */
  #share(block: Block): void {
    const [first = 0] = block.levels;
    if (first === 0 || block.levels.some((level) => level !== first)) return;
    block.levels = UNIFORM[first - 1]!;
    this.#mixedBlocks -= 1;
  }

  *#runs(first: number, last: number): Generator<StateRun> {
    for (let at = first; at <= last;) {
      const run = this.#states.runAt(at, last);
      at = run.last + 1;
      yield run;
    }
  }

  #mergeBlock(block: Block): readonly MergedRun[] {
    const first = Math.max(block.index * OFFSETS_PER_BLOCK, this.#states.start);
    const end = Math.min((block.index + 1) * OFFSETS_PER_BLOCK, this.#end);
    const runs = mergeRuns(this.#states, first, end - 1, (offset) => levelIn(block, offset));
    const [only] = runs;
    // Records that were never delivered are not stored.
    const isUntouched =
      runs.length === 1 &&
      only?.state === AVAILABLE &&
      only.count === 0 &&
      only.flags === 0 &&
      only.acknowledgedPriority === undefined;
    this.#counted(block, isUntouched ? 0 : runs.length);
    return runs;
  }

  #counted(block: Block, runs: number): void {
    const batches = runs + (this.#states.isBlockAcknowledged((block.index + 1) * OFFSETS_PER_BLOCK) ? 1 : 0);
    this.#batches += batches - block.batches;
    block.batches = batches;
    this.#uncounted.delete(block);
  }

  /**
   * Adds the records of a run to the counts of available records, or subtracts them. A run never spans
   * blocks.
   */
  #count({ first, last }: StateRun, change: 1 | -1): void {
    const block = this.#blockAt(first)!;
    this.#first = undefined;
    for (let offset = first; offset <= last; offset++) {
      const level = levelIn(block, offset);
      if (level === undefined) continue;
      block.available[level]! += change;
      this.#available[level]! += change;
      if (block.index < this.#firstBlocks[level]!) this.#firstBlocks[level] = block.index;
    }
  }

  #find(): number | undefined {
    let best: { readonly level: number; readonly block: Block } | undefined;
    for (let level = PRIORITY_LEVELS - 1; level >= 0; level--) {
      const block = this.#firstBlockWith(level);
      if (block === undefined) continue;
      const agedMs = best === undefined ? 0 : (best.level - level) * this.#agingMs;
      if (best === undefined || agedMs < best.block.timestampMs - block.timestampMs) best = { level, block };
    }
    return best && this.#findIn(best.block, best.level);
  }

  /**
   * Returns the first block with an available record of this priority, which is the oldest record of that
   * priority.
   */
  #firstBlockWith(level: number): Block | undefined {
    if (this.#available[level] === 0) {
      this.#firstBlocks[level] = Infinity;
      return undefined;
    }
    let index = Math.max(this.#firstBlocks[level]!, blockOf(this.#states.start));
    while ((this.#blocks.get(index)?.available[level] ?? 0) === 0) index++;
    this.#firstBlocks[level] = index;
    return this.#blocks.get(index);
  }

  #findIn({ index, levels }: Block, level: number): number | undefined {
    const { start, end } = this.#states;
    const first = index * OFFSETS_PER_BLOCK;
    const from = Math.max(0, start - first);
    for (let at = levels.indexOf(level + 1, from); at >= 0; at = levels.indexOf(level + 1, at + 1)) {
      const offset = first + at;
      if (offset < end && this.#states.runAt(offset, offset).state === AVAILABLE) return offset;
    }
    return undefined;
  }
}

function levelIn(block: Block | undefined, offset: number): number | undefined {
  const level = block?.levels[offset % OFFSETS_PER_BLOCK] ?? 0;
  return level === 0 ? undefined : level - 1;
}
