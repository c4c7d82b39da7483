// Sorts the hashes of one scan into parts, and keeps them in a temporary file until the table has room for
// them. Each part fills a block in memory, and the full blocks of all parts are appended to the same file.
//
// Contract: the file is only a cache of what the log contains, and is never synced. If the disk is full or a
// block is damaged, the spill is lost and the caller reads the log again. The checksums stay in memory, so a
// stale or misplaced block counts as damaged, too. Other disk errors reject.

import type { DiskFile } from '@tidemark/core';
import { crc32c } from '@tidemark/record';
import { removeIfExists } from '../disk/atomic-file.ts';
import { isDiskFull } from '../disk/disk-failure.ts';
import { readFully, writeFully } from '../disk/write-fully.ts';
import type { LogContext } from '../log-context.ts';
import { EventLoopBudget } from '../offload/event-loop-budget.ts';
import { KEY_HASHES_FILE, TEMPORARY_SUFFIX } from '../disk/segment-files.ts';
import type { KeyHash } from './key-hasher.ts';
import type { CleaningHost, SegmentRewriter } from './segment-rewriter.ts';

/** An entry holds a hash, and then the number of its record. */
const ENTRY_WORDS = 5;
const NUMBER_WORD = 4;
export const SPILL_ENTRY_BYTES = 4 * ENTRY_WORDS;
/** The entries of a block are visited without a pause. */
const MAX_BLOCK_ENTRIES = 4_096;
const BLOCKS_READ_AT_ONCE = 8;

/** The hash is valid only during the call. */
export type HashVisitor = (hash: KeyHash, record: number) => void;

interface Part {
  /** The newest entries. They are not written unless they fill the block. */
  block: Int32Array;
  filledWords: number;
  /** Where the older blocks are in the file, and their checksums. */
  readonly positions: number[];
  readonly crcs: number[];
}

/**
 * More parts save scans, and larger blocks save disk operations, so both grow with the buffer. It must have
 * room for at least four entries.
 */
export const maxSpillParts = (bufferBytes: number): number =>
  Math.floor(2 * Math.sqrt(bufferBytes / SPILL_ENTRY_BYTES));

export class HashSpill {
  readonly #context: LogContext;
  readonly #rewriter: SegmentRewriter;
  readonly #budget: EventLoopBudget;
  readonly #path: string;
  readonly #blockWords: number;
  readonly #parts: readonly Part[];
  readonly #unwritten: Int32Array[] = [];
  readonly #unused: Int32Array[] = [];
  #file: DiskFile | undefined;
  #writtenBytes = 0;
  #isLost = false;

  /** The parts share `bufferBytes`. Blocks that are being written or read are not counted. */
  constructor(
    { context, state }: CleaningHost,
    rewriter: SegmentRewriter,
    parts: number,
    bufferBytes: number,
  ) {
    this.#context = context;
    this.#rewriter = rewriter;
    this.#budget = new EventLoopBudget(context.clock, Infinity);
    this.#path = `${state.directory}/${KEY_HASHES_FILE}${TEMPORARY_SUFFIX}`;
    const entries = Math.floor(bufferBytes / SPILL_ENTRY_BYTES / parts);
    this.#blockWords = ENTRY_WORDS * Math.min(entries, MAX_BLOCK_ENTRIES);
    this.#parts = Array.from({ length: parts }, () => ({
      block: this.#takeBlock(),
      filledWords: 0,
      positions: [],
      crcs: [],
    }));
  }

  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  /** Whether entries are missing, because the disk was full or the file is damaged. */
  get isLost(): boolean {
    return this.#isLost;
  }

  add(partIndex: number, hash: KeyHash, record: number): void {
    if (this.#isLost) return;
    const part = this.#parts[partIndex]!;
    const { block, filledWords } = part;
    for (let word = 0; word < NUMBER_WORD; word++) block[filledWords + word] = hash[word]!;
    block[filledWords + NUMBER_WORD] = record;
    part.filledWords += ENTRY_WORDS;
    if (part.filledWords < block.length) return;
    part.positions.push(this.#writtenBytes + this.#unwritten.length * block.byteLength);
    part.crcs.push(crc32c(bytesOf(block)));
    this.#unwritten.push(block);
    part.block = this.#takeBlock();
    part.filledWords = 0;
  }

  /** Writes the full blocks. Await this after adding the keys of each batch. */
  flush(): Promise<void> | undefined {
    if (this.#unwritten.length === 0 || this.#rewriter.isInterrupted) return undefined;
    return this.#write(this.#unwritten.splice(0));
  }

  /**
   * Visits the entries of a part in the order in which they were added. It stops early if the spill is lost
   * or the rewriter is interrupted.
   */
  async forEach(partIndex: number, visit: HashVisitor): Promise<void> {
    const { block: newest, filledWords, positions, crcs } = this.#parts[partIndex]!;
    for (let first = 0; !this.#isLost && !this.#rewriter.isInterrupted; first += BLOCKS_READ_AT_ONCE) {
      if (first >= positions.length) return this.#visit(newest.subarray(0, filledWords), visit);
      const reads = positions.slice(first, first + BLOCKS_READ_AT_ONCE).map((at) => this.#read(at));
      for (const [index, block] of (await Promise.all(reads)).entries()) {
        if (crc32c(bytesOf(block)) !== crcs[first + index]) return this.#lose('is damaged');
        await this.#visit(block, visit);
        await this.#rewriter.throttle(block.byteLength);
        this.#unused.push(block);
      }
    }
  }

  /** Removes the file. After a crash, opening the log does so. */
  async remove(): Promise<void> {
    const file = this.#file;
    if (file === undefined) return;
    this.#file = undefined;
    this.#context.space.refund(this.#writtenBytes);
    await file.close().finally(() => removeIfExists(this.#context.disk, this.#path));
  }

  #takeBlock(): Int32Array {
    return this.#unused.pop() ?? new Int32Array(this.#blockWords);
  }

  async #write(blocks: readonly Int32Array[]): Promise<void> {
    const bytes = blocks.length * blocks[0]!.byteLength;
    try {
      this.#context.space.chargeSpare(this.#path, this.#writtenBytes, bytes);
      this.#file ??= await this.#context.disk.open(this.#path, 'create');
      await writeFully(this.#file, blocks.map(bytesOf), this.#writtenBytes);
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      return this.#lose('does not fit on the disk');
    }
    this.#writtenBytes += bytes;
    for (const block of blocks) this.#unused.push(block);
    await this.#rewriter.throttle(bytes);
  }

  async #read(position: number): Promise<Int32Array> {
    const block = this.#takeBlock();
    await readFully(this.#file!, bytesOf(block), position);
    return block;
  }

  #visit(entries: Int32Array, visit: HashVisitor): Promise<void> {
    const hash = new Int32Array(NUMBER_WORD);
    return this.#budget.run(() => {
      for (let at = 0; at < entries.length; at += ENTRY_WORDS) {
        for (let word = 0; word < NUMBER_WORD; word++) hash[word] = entries[at + word]!;
        visit(hash, entries[at + NUMBER_WORD]!);
      }
    });
  }

  /** The file is removed at once, because appends may need its space. */
  #lose(reason: string): Promise<void> {
    this.#isLost = true;
    this.#context.warn(`The temporary file ${this.#path} ${reason}. Compaction continues more slowly.`);
    return this.remove();
  }
}

const bytesOf = (block: Int32Array): Uint8Array => new Uint8Array(block.buffer);
