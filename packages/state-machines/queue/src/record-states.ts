// Tracks the state of each record in the window of a share partition. The window is the range of offsets from
// the first unfinished record to the last record that the leader has read.
//
// States are kept in blocks of typed arrays, at 7 bytes per record, so that the window can hold millions of
// records. Arrays that contain only zeros are shared between blocks. A block whose records are all
// acknowledged is freed, so any number of finished records can follow one unfinished record.

import { invariant } from '@tidemark/core';

/** The record can be delivered. */
export const AVAILABLE = 0;
/** The record was delivered to a member, which holds its lock. */
export const ACQUIRED = 1;
/** Finished by the application, or there is nothing to deliver at this offset. */
export const ACKNOWLEDGED = 2;
/** The record has failed or was postponed, and waits for a delay to end before its next delivery. */
export const WAITING = 3;
/** The record is finished without having succeeded, for example because it became a dead letter. */
export const ARCHIVED = 4;
/** The record will not be delivered again, but stays unfinished until its dead letter is stored. */
export const DEAD = 5;

/** Cannot be delivered until an earlier record with the same key is finished. */
export const BLOCKED = 6;

export type RecordState = 0 | 1 | 2 | 3 | 4 | 5 | 6;

export const isFinished = (state: RecordState): boolean => state === ACKNOWLEDGED || state === ARCHIVED;

/**
 * Whether a record in this state will never be delivered again. Unlike `isFinished`, this includes `DEAD`.
 */
export const isTerminal = (state: RecordState): boolean => state === DEAD || isFinished(state);

/**
 * Flags a suspect: a record whose lock expired or whose member disappeared. The record may be what crashed
 * the member, so later deliveries are tracked more strictly. The flag stays until an attempt reports a
 * result.
 */
export const LOCK_LOST_FLAG = 1;
/**
 * Flags a locked record whose delivery does not use up an attempt if the lock is lost. Either the member may
 * only have prefetched the record, or the member has reported that the job succeeded.
 */
export const UNSTARTED_FLAG = 2;
/**
 * Flags a record that has failed before, but whose latest delivery was postponed. The flag makes the job
 * count as postponed instead of retrying when jobs are listed or drained.
 */
export const POSTPONED_FLAG = 4;
/** Each entry of `Block.counts` holds the delivery count in this many low bits, and the flags above them. */
const COUNT_BITS = 13;

/** A run: consecutive records with the same state, delivery count, lock and flags. `last` is inclusive. */
export interface StateRun {
  readonly first: number;
  readonly last: number;
  readonly state: RecordState;
  /** How often the records were delivered. 0 for finished ones. */
  readonly count: number;
  /**
   * The ID of the records' lock or retry delay in `AcquisitionLocks`, or 0 if they have neither. For `DEAD`
   * records, the field holds the code of the dead-letter cause instead.
   */
  readonly lockOrDelay: number;
  /** A bit set of `LOCK_LOST_FLAG`, `UNSTARTED_FLAG` and `POSTPONED_FLAG`. It is 0 for finished records. */
  readonly flags: number;
}

/** The number of offsets in a block. A run never extends beyond its block. */
export const OFFSETS_PER_BLOCK = 1024;

interface Block {
  states: Uint8Array;
  counts: Uint16Array;
  locks: Uint32Array;
  available: number;
  finished: number;
  /** Number of records with a non-zero entry in `counts` or `locks`. At 0, the block releases both arrays. */
  delivered: number;
  /** Cached number of runs in the block. A change of the block resets the cache to undefined. */
  runs: number | undefined;
}

/**
 * Read-only arrays of zeros that all blocks share until their first change. This saves memory in groups with
 * priorities, where most records of a long window have not been delivered.
 */
const ALL_AVAILABLE = new Uint8Array(OFFSETS_PER_BLOCK);
const NO_COUNTS = new Uint16Array(OFFSETS_PER_BLOCK);
const NO_LOCKS = new Uint32Array(OFFSETS_PER_BLOCK);

/**
 * Estimated memory of a block with its own `states` array. `DELIVERED_BYTES` is the additional memory of its
 * own `counts` and `locks` arrays.
 */
export const BLOCK_BYTES = OFFSETS_PER_BLOCK + 400;
const DELIVERED_BYTES = 6 * OFFSETS_PER_BLOCK + 400;

const emptyBlock = (): Block => ({
  states: ALL_AVAILABLE,
  counts: NO_COUNTS,
  locks: NO_LOCKS,
  available: 0,
  finished: 0,
  delivered: 0,
  runs: undefined,
});

/** Read-only stand-in for every block that was freed because all its records are acknowledged. */
const ALL_ACKNOWLEDGED = emptyBlock();
ALL_ACKNOWLEDGED.states = new Uint8Array(OFFSETS_PER_BLOCK).fill(ACKNOWLEDGED);
ALL_ACKNOWLEDGED.finished = OFFSETS_PER_BLOCK;

/**
 * Zeroed arrays that a block has released, kept for reuse. In a queue without a backlog, each job creates a
 * new block, and allocating its arrays would cost more than all other changes of the job's state.
 */
interface SpareArrays {
  states: Uint8Array | undefined;
  counts: Uint16Array | undefined;
  locks: Uint32Array | undefined;
}

/** Receives each change of record states just before the change is applied. */
export interface StateObserver {
  changed(run: StateRun, state: RecordState): void;
  /** Reports that records beyond the end of the window were finished without ever entering the window. */
  skipped(first: number, last: number): void;
}

export class RecordStates {
  observer: StateObserver | undefined;
  /**
   * Map from block index to block. If a block of the window is missing here, all its records are
   * acknowledged.
   */
  readonly #blocks = new Map<number, Block>();
  /** Indexes of the blocks that may contain archived records. `mergeFinished` visits only these blocks. */
  readonly #withArchived = new Set<number>();
  readonly #totals = [0, 0, 0, 0, 0, 0, 0];
  readonly #spare: SpareArrays = { states: undefined, counts: undefined, locks: undefined };
  #start: number;
  #end: number;
  /**
   * Block index at which the search for an available record starts. Earlier blocks have no available records.
   */
  #firstAvailableBlock: number;
  /**
   * Map from block index to the number of runs that the block contributes to `#runs`. `#uncounted` lists the
   * blocks whose entry is outdated, so `countRuns` need not visit thousands of unchanged blocks.
   */
  readonly #counted = new Map<number, number>();
  readonly #uncounted = new Set<number>();
  #runs = 0;
  #sizeBytes = 0;

  constructor(startOffset: number) {
    this.#start = startOffset;
    this.#end = startOffset;
    this.#firstAvailableBlock = blockOf(startOffset);
  }

  /** The offset of the first unfinished record. */
  get start(): number {
    return this.#start;
  }

  /** The offset after the last record in the window. */
  get end(): number {
    return this.#end;
  }

  /** Number of records in the window. */
  get length(): number {
    return this.#end - this.#start;
  }

  /**
   * Estimated memory of the blocks. A block whose records have never changed shares its arrays and counts as
   * 0.
   */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Number of records in the window with this state. */
  total(state: RecordState): number {
    return this.#totals[state]!;
  }

  /** Adds available records to the window, up to `end`. */
  extendTo(end: number): void {
    while (this.#end < end) {
      const index = blockOf(this.#end);
      let block = this.#blocks.get(index);
      if (block === undefined) {
        block = emptyBlock();
        this.#blocks.set(index, block);
      }
      const next = Math.min(end, (index + 1) * OFFSETS_PER_BLOCK);
      block.available += next - this.#end;
      block.runs = undefined;
      this.#uncounted.add(index);
      this.#totals[AVAILABLE]! += next - this.#end;
      this.#firstAvailableBlock = Math.min(this.#firstAvailableBlock, index);
      this.#end = next;
    }
  }

  /** Adds acknowledged records to the window, up to `end`. */
  appendAcknowledged(end: number): void {
    while (this.#end < end) {
      const index = blockOf(this.#end);
      const next = Math.min(end, (index + 1) * OFFSETS_PER_BLOCK);
      if (next - this.#end === OFFSETS_PER_BLOCK) {
        this.observer?.skipped(this.#end, next - 1);
        this.#recount(index - 1);
        this.#totals[ACKNOWLEDGED]! += OFFSETS_PER_BLOCK;
        this.#end = next;
      } else {
        const first = this.#end;
        this.extendTo(next);
        this.change(this.runAt(first, next - 1), ACKNOWLEDGED, 0);
      }
    }
  }

  /** Moves a window without unfinished records to a later offset. */
  skipTo(offset: number): void {
    if (offset <= this.#end) return;
    invariant(this.#start === this.#end, 'no unfinished record is skipped', { offset });
    this.observer?.skipped(this.#end, offset - 1);
    this.#start = offset;
    this.#end = offset;
  }

  /** Whether the block of this offset is in the window, and has only acknowledged records. */
  isBlockAcknowledged(offset: number): boolean {
    return offset >= this.#start && offset < this.#end && !this.#blocks.has(blockOf(offset));
  }

  /** Returns the state of the record at `offset`, which must be in the window. */
  stateAt(offset: number): RecordState {
    return this.#block(offset).states[offset % OFFSETS_PER_BLOCK] as RecordState;
  }

  /**
   * Returns the run of records with equal state that begins at `first` and ends at `last` at the latest. A
   * run also ends at a block boundary, even if the next record has the same state.
   */
  runAt(first: number, last: number): StateRun {
    invariant(first >= this.#start && last < this.#end, 'a record is in the window', { first, last });
    const { states, counts, locks } = this.#block(first);
    const from = first % OFFSETS_PER_BLOCK;
    const to = Math.min(OFFSETS_PER_BLOCK - 1, from + last - first);
    const state = states[from] as RecordState;
    const count = counts[from]!;
    const lockOrDelay = locks[from]!;
    let at = states === ALL_ACKNOWLEDGED.states ? to + 1 : from + 1;
    while (at <= to && states[at] === state && counts[at] === count && locks[at] === lockOrDelay) at++;
    const flags = count >> COUNT_BITS;
    return {
      first,
      last: first + at - 1 - from,
      state,
      count: count - (flags << COUNT_BITS),
      lockOrDelay,
      flags,
    };
  }

  /**
   * Calls `visit` for each run from `first` to `last` that is in the window. `visit` may change the run's
   * state.
   */
  eachRun(first: number, last: number, visit: (run: StateRun) => void): void {
    const end = Math.min(last + 1, this.#end);
    for (let at = Math.max(first, this.#start); at < end;) {
      const run = this.runAt(at, end - 1);
      at = run.last + 1;
      visit(run);
    }
  }

  /**
   * Yields the runs from `first` to the end of the window. With `isSparse`, the iteration is faster because
   * it skips blocks in which no record has a delivery count, flag, lock or delay. The caller must not change
   * any state while iterating.
   */
  *runsFrom(first: number, isSparse: boolean): Generator<StateRun> {
    for (let at = Math.max(first, this.#start); at < this.#end;) {
      if (isSparse && this.#block(at).delivered === 0) at = (blockOf(at) + 1) * OFFSETS_PER_BLOCK;
      else {
        const run = this.runAt(at, this.#end - 1);
        at = run.last + 1;
        yield run;
      }
    }
  }

  /** Sets the state of all records in `run`, which must be a current result of `runAt` or a part of one. */
  change(run: StateRun, state: RecordState, count: number, lockOrDelay = 0, flags = run.flags): void {
    const { first, last, state: before } = run;
    invariant(!isFinished(before), 'a finished record does not change', { first, last });
    this.observer?.changed(run, state);
    const index = blockOf(first);
    const block = this.#block(first);
    const from = first % OFFSETS_PER_BLOCK;
    const size = last + 1 - first;
    this.#sizeBytes -= bytesOf(block);
    fill(block, this.#spare, from, size, {
      state,
      count: isFinished(state) ? 0 : count + (flags << COUNT_BITS),
      lockOrDelay,
    });
    this.#sizeBytes += bytesOf(block);
    this.#recount(index);
    this.#recount(index + 1);
    this.#totals[before]! -= size;
    this.#totals[state]! += size;
    if (before === AVAILABLE) block.available -= size;
    if (state === AVAILABLE) {
      block.available += size;
      this.#firstAvailableBlock = Math.min(this.#firstAvailableBlock, index);
    }
    if (!isFinished(state)) return;
    block.finished += size;
    if (state === ARCHIVED) this.#withArchived.add(index);
    this.#dropIfAcknowledged(index, block);
  }

  /**
   * Turns all archived records into acknowledged ones, so that finished neighbors are one run. Calls
   * `onChanged` with each former run.
   */
  mergeFinished(onChanged: (run: StateRun) => void): void {
    for (const index of this.#withArchived) {
      const block = this.#blocks.get(index)!;
      const end = Math.min(this.#end, (index + 1) * OFFSETS_PER_BLOCK);
      const runs: StateRun[] = [];
      for (let at = Math.max(this.#start, index * OFFSETS_PER_BLOCK); at < end;) {
        const run = this.runAt(at, end - 1);
        at = run.last + 1;
        if (run.state !== ARCHIVED) continue;
        fill(block, this.#spare, run.first % OFFSETS_PER_BLOCK, at - run.first, {
          state: ACKNOWLEDGED,
          count: 0,
          lockOrDelay: 0,
        });
        this.#totals[ARCHIVED]! -= at - run.first;
        this.#totals[ACKNOWLEDGED]! += at - run.first;
        runs.push(run);
      }
      this.#withArchived.delete(index);
      this.#recount(index);
      this.#dropIfAcknowledged(index, block);
      for (const run of runs) onChanged(run);
    }
  }

  /** The first available record, or undefined. */
  get firstAvailable(): number | undefined {
    if (this.#totals[AVAILABLE] === 0) return undefined;
    for (let index = Math.max(this.#firstAvailableBlock, blockOf(this.#start)); ; index++) {
      invariant(index * OFFSETS_PER_BLOCK < this.#end, 'an available record is in a block');
      const block = this.#block(index * OFFSETS_PER_BLOCK);
      this.#firstAvailableBlock = index;
      // Unused entries beyond the end of the window also read as AVAILABLE, but `indexOf` finds a real record
      // first.
      if (block.available > 0)
        return index * OFFSETS_PER_BLOCK + block.states.indexOf(AVAILABLE, this.#skipped(index));
    }
  }

  /** Moves the start to the first unfinished record. */
  advance(): void {
    while (this.#start < this.#end) {
      const index = blockOf(this.#start);
      const { states, finished } = this.#block(this.#start);
      const blockEnd = Math.min(this.#end, (index + 1) * OFFSETS_PER_BLOCK);
      let next = this.#start;
      if (finished === OFFSETS_PER_BLOCK) next = blockEnd;
      else while (next < blockEnd && isFinished(states[next % OFFSETS_PER_BLOCK] as RecordState)) next++;
      if (states === ALL_ACKNOWLEDGED.states) this.#totals[ACKNOWLEDGED]! -= next - this.#start;
      else this.#forget(this.#start, next, states);
      this.#start = next;
      if (next === (index + 1) * OFFSETS_PER_BLOCK || next === this.#end) this.#remove(index);
      if (next < blockEnd) return;
    }
  }

  /**
   * Returns an upper bound on the number of runs in the window. Only blocks that have changed since the last
   * call are counted again.
   */
  countRuns(): number {
    for (const index of this.#uncounted) {
      const runs = this.#runsAddedBy(index);
      this.#runs += runs - (this.#counted.get(index) ?? 0);
      this.#counted.set(index, runs);
    }
    this.#uncounted.clear();
    return this.#runs;
  }

  /** Like `countRuns`, but only for offsets from `first` on. The call visits every block in memory. */
  countRunsFrom(first: number): number {
    if (first <= this.#start) return this.countRuns();
    if (first >= this.#end) return 0;
    let sum = runsIn(this.#block(first), first % OFFSETS_PER_BLOCK);
    for (const index of this.#blocks.keys()) if (index > blockOf(first)) sum += this.#runsAddedBy(index);
    return sum;
  }

  /** The number of runs in the block with this number. 0 if its records have never changed. */
  countRunsIn(index: number): number {
    const block = this.#block(index * OFFSETS_PER_BLOCK);
    return isUntouched(block) ? 0 : (block.runs ??= runsIn(block));
  }

  /**
   * Returns the number of runs that a block contributes to the total. Consecutive blocks that have never
   * changed count as one run. Consecutive freed (acknowledged) blocks also count as one run, which is charged
   * to the block before them.
   */
  #runsAddedBy(index: number): number {
    const block = this.#block(index * OFFSETS_PER_BLOCK);
    const following = this.isBlockAcknowledged((index + 1) * OFFSETS_PER_BLOCK) ? 1 : 0;
    if (isUntouched(block) && isUntouched(this.#blocks.get(index - 1))) return following;
    return following + (block.runs ??= runsIn(block));
  }

  #recount(index: number): void {
    if (this.#blocks.has(index)) this.#uncounted.add(index);
  }

  #remove(index: number): void {
    const block = this.#blocks.get(index);
    if (block !== undefined) {
      this.#sizeBytes -= bytesOf(block);
      if (block.states !== ALL_AVAILABLE) this.#spare.states ??= block.states.fill(AVAILABLE);
    }
    this.#blocks.delete(index);
    this.#runs -= this.#counted.get(index) ?? 0;
    this.#counted.delete(index);
    this.#uncounted.delete(index);
    this.#withArchived.delete(index);
    this.#recount(index - 1);
    this.#recount(index + 1);
  }

  #forget(from: number, to: number, states: Uint8Array): void {
    for (let at = from; at < to; at++) this.#totals[states[at % OFFSETS_PER_BLOCK]!]! -= 1;
  }

  #dropIfAcknowledged(index: number, { finished }: Block): void {
    if (finished === OFFSETS_PER_BLOCK && !this.#withArchived.has(index)) this.#remove(index);
  }

  /**
   * Returns the number of entries in the block that lie before the start of the window. A search must skip
   * these entries, because they may read as AVAILABLE.
   */
  #skipped(index: number): number {
    return Math.max(0, this.#start - index * OFFSETS_PER_BLOCK);
  }

  #block(offset: number): Block {
    return this.#blocks.get(blockOf(offset)) ?? ALL_ACKNOWLEDGED;
  }
}

export const blockOf = (offset: number): number => Math.floor(offset / OFFSETS_PER_BLOCK);

const isUntouched = (block: Block | undefined): boolean =>
  block?.states === ALL_AVAILABLE && block.delivered === 0;

const bytesOf = ({ states, counts }: Block): number =>
  (states === ALL_AVAILABLE ? 0 : BLOCK_BYTES) + (counts === NO_COUNTS ? 0 : DELIVERED_BYTES);

/**
 * Overwrites `size` entries of the block, which must all belong to one run. The block gets its own arrays on
 * the first write, and releases `counts` and `locks` when they are all zeros again.
 */
function fill(
  block: Block,
  spare: SpareArrays,
  from: number,
  size: number,
  { state, count, lockOrDelay }: Pick<StateRun, 'count' | 'lockOrDelay' | 'state'>,
): void {
  block.runs = undefined;
  if (block.states[from] !== state) {
    if (block.states === ALL_AVAILABLE) {
      block.states = spare.states ?? new Uint8Array(OFFSETS_PER_BLOCK);
      spare.states = undefined;
    }
    block.states.fill(state, from, from + size);
  }
  if (block.counts[from]! > 0 || block.locks[from]! > 0) block.delivered -= size;
  if (count > 0 || lockOrDelay > 0) block.delivered += size;
  if (block.delivered === 0) {
    if (block.counts === NO_COUNTS) return;
    spare.counts = block.counts.fill(0, from, from + size);
    spare.locks = block.locks.fill(0, from, from + size);
    block.counts = NO_COUNTS;
    block.locks = NO_LOCKS;
    return;
  }
  if (block.counts === NO_COUNTS) {
    block.counts = spare.counts ?? new Uint16Array(OFFSETS_PER_BLOCK);
    block.locks = spare.locks ?? new Uint32Array(OFFSETS_PER_BLOCK);
    spare.counts = spare.locks = undefined;
  }
  block.counts.fill(count, from, from + size);
  block.locks.fill(lockOrDelay, from, from + size);
}

/**
 * Counts the runs in a block. Blocked records are persisted as available, so `% BLOCKED` treats the two
 * states as equal.
 */
function runsIn({ states, counts, locks }: Block, from = 0): number {
  let runs = 1;
  for (let at = from + 1; at < OFFSETS_PER_BLOCK; at++) {
    const before = at - 1;
    const isSame =
      states[at]! % BLOCKED === states[before]! % BLOCKED &&
      counts[at] === counts[before] &&
      locks[at] === locks[before];
    if (!isSame) runs++;
  }
  return runs;
}
