// A map from offset to number whose memory depends on the number of entries, not on how far apart they are.
// Each block of offsets is a typed array while it has many entries, and a `Map` otherwise.

import { OFFSETS_PER_BLOCK, blockOf } from './record-states.ts';

interface Block {
  /**
   * The values, indexed by position within the block. In the array form, NaN means that there is no entry.
   */
  values: Float64Array | Map<number, number>;
  size: number;
}

const BLOCK_BYTES = 256;
const ARRAY_BYTES = 8 * OFFSETS_PER_BLOCK;
const ENTRY_BYTES = 48;
/** A block switches from a `Map` to an array above this number of entries, and back at half this number. */
const MAX_MAP_SIZE = 128;

export class SparseOffsetMap {
  readonly #blocks = new Map<number, Block>();
  #sizeBytes = 0;

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Whether a record in the block with this number has an entry. */
  hasBlock(index: number): boolean {
    return this.#blocks.has(index);
  }

  get(offset: number): number | undefined {
    const values = this.#blocks.get(blockOf(offset))?.values;
    const value =
      values instanceof Map ? values.get(offset % OFFSETS_PER_BLOCK) : values?.[offset % OFFSETS_PER_BLOCK];
    return Number.isNaN(value) ? undefined : value;
  }

  /**
   * The records from `first` to `last` that have an entry, in ascending order. The caller may remove entries
   * meanwhile.
   */
  *offsets(first: number, last: number): Generator<number> {
    const [from, to] = [blockOf(first), blockOf(last)];
    const indexes =
      from === to ? [from] : [...this.#blocks.keys()].filter((index) => from <= index && index <= to);
    for (const index of indexes.sort(ascending)) {
      const values = this.#blocks.get(index)?.values;
      const base = index * OFFSETS_PER_BLOCK;
      const [start, end] = [Math.max(first, base), Math.min(last + 1, base + OFFSETS_PER_BLOCK)];
      if (values instanceof Map && values.size < end - start) {
        yield* [...values.keys()]
          .map((at) => base + at)
          .filter((at) => start <= at && at < end)
          .sort(ascending);
      } else if (values !== undefined) {
        for (let offset = start; offset < end; offset++) if (this.get(offset) !== undefined) yield offset;
      }
    }
  }

  set(offset: number, value: number): void {
    let block = this.#blocks.get(blockOf(offset));
    if (block === undefined) this.#blocks.set(blockOf(offset), (block = { values: new Map(), size: 0 }));
    const isNew = this.get(offset) === undefined;
    if (block.values instanceof Map) block.values.set(offset % OFFSETS_PER_BLOCK, value);
    else block.values[offset % OFFSETS_PER_BLOCK] = value;
    if (isNew) this.#resize(block, 1);
  }

  /** Removes the entry of a record, and returns it. */
  take(offset: number): number | undefined {
    const value = this.get(offset);
    if (value === undefined) return undefined;
    const block = this.#blocks.get(blockOf(offset))!;
    if (block.values instanceof Map) block.values.delete(offset % OFFSETS_PER_BLOCK);
    else block.values[offset % OFFSETS_PER_BLOCK] = NaN;
    this.#resize(block, -1);
    if (block.size === 0) this.#blocks.delete(blockOf(offset));
    return value;
  }

  #resize(block: Block, change: 1 | -1): void {
    this.#sizeBytes -= bytesOf(block);
    block.size += change;
    const { values, size } = block;
    if (values instanceof Map) {
      if (size > MAX_MAP_SIZE) block.values = toArray(values);
    } else if (size <= MAX_MAP_SIZE / 2) block.values = toMap(values);
    this.#sizeBytes += bytesOf(block);
  }
}

const ascending = (one: number, other: number): number => one - other;

function bytesOf({ values, size }: Block): number {
  if (size === 0) return 0;
  return BLOCK_BYTES + (values instanceof Map ? size * ENTRY_BYTES : ARRAY_BYTES);
}

function toArray(map: ReadonlyMap<number, number>): Float64Array {
  const array = new Float64Array(OFFSETS_PER_BLOCK).fill(NaN);
  for (const [at, value] of map) array[at] = value;
  return array;
}

function toMap(array: Float64Array): Map<number, number> {
  const map = new Map<number, number>();
  for (let at = 0; at < OFFSETS_PER_BLOCK; at++) if (!Number.isNaN(array[at])) map.set(at, array[at]!);
  return map;
}
