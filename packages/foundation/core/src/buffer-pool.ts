// Reusable buffers for record batches. V8 starts a full garbage collection for about every 64 MB of new
// buffers, so the data path must not allocate. Contract: a buffer has a reference count, shared by all its
// views, and is reused when the count reaches 0. Bytes that are passed to a function are borrowed until it
// returns. To keep them longer, call `retainBytes` and later `releaseBytes`, or call `unpoolBytes`.

import { invariant } from './invariant.ts';

const MIB = 1024 * 1024;
/** Small buffers are cut from slabs of this size, which the garbage collector frees. */
export const SLAB_BYTES = 8 * 1024;
/** Default limit for the unused buffers of a pool, in bytes. */
export const MAX_IDLE_BUFFER_BYTES = 24 * MIB;
const CLASSES_PER_DOUBLING = 4;

export interface BufferPoolOptions {
  /**
   * Limit for unused buffers, in bytes. Beyond it, those of the least recently requested size are left to the
   * garbage collector.
   */
  readonly maxIdleBytes?: number;
  /**
   * Smaller buffers are not reused, because counting references would cost more. 1 to `SLAB_BYTES`, default
   * 2,048.
   */
  readonly minPooledBytes?: number;
  /** Overwrites each buffer when it is freed, so that a test notices a use after release. */
  readonly poison?: boolean;
}

class PooledBuffer extends ArrayBuffer {
  readonly free: (buffer: PooledBuffer) => void;
  readonly sizeClass: SizeClass;
  references = 0;
  isReusable = true;

  constructor(sizeClass: SizeClass, free: PooledBuffer['free']) {
    super(sizeClass.bytes);
    this.sizeClass = sizeClass;
    this.free = free;
  }

  /** The result of `slice` does not belong to the pool. */
  static override get [Symbol.species](): ArrayBufferConstructor {
    return ArrayBuffer;
  }
}

interface SizeClass {
  readonly bytes: number;
  /**
   * Unused buffers of this size. The last buffer is reused first, because it is most likely in the CPU's
   * cache.
   */
  readonly idle: PooledBuffer[];
  /** The number of the last acquisition from this class. */
  lastUse: number;
  /** The lowest number of idle buffers since the last `trim`. */
  spareCount: number;
}

export class BufferPool {
  readonly #maxIdleBytes: number;
  readonly #minPooledBytes: number;
  readonly #poison: boolean;
  readonly #classes: SizeClass[] = [];
  #slab = new ArrayBuffer(0);
  #slabUsedBytes = SLAB_BYTES;
  #acquisitions = 0;
  #idleBytes = 0;
  #usedCount = 0;

  constructor(options: BufferPoolOptions = {}) {
    this.#maxIdleBytes = options.maxIdleBytes ?? MAX_IDLE_BUFFER_BYTES;
    this.#minPooledBytes = options.minPooledBytes ?? 2048;
    this.#poison = options.poison ?? false;
    for (let index = 0; this.#classBytes(index) <= this.#maxIdleBytes; index++) {
      this.#classes.push({ bytes: this.#classBytes(index), idle: [], lastUse: 0, spareCount: 0 });
    }
  }

  get idleBytes(): number {
    return this.#idleBytes;
  }

  /**
   * Number of buffers that have references. A buffer that is never released stays counted, but the garbage
   * collector frees it.
   */
  get usedCount(): number {
    return this.#usedCount;
  }

  /**
   * Returns `sizeBytes` bytes with one reference. They contain data of earlier uses, so expose only what was
   * overwritten. Never fails: callers limit what they hold. A pooled buffer is less than twice as large as
   * its view.
   */
  acquire(sizeBytes: number): Uint8Array {
    return sizeBytes < this.#minPooledBytes ? this.#fromSlab(sizeBytes) : this.acquireUnshared(sizeBytes);
  }

  /** Like `acquire`, for bytes that are kept for long. A small buffer then does not keep a slab in memory. */
  acquireUnshared(sizeBytes: number): Uint8Array {
    const sizeClass = sizeBytes < this.#minPooledBytes ? undefined : this.#classFor(sizeBytes);
    if (sizeClass === undefined) return new Uint8Array(sizeBytes);
    sizeClass.lastUse = ++this.#acquisitions;
    const buffer = this.#takeIdle(sizeClass) ?? new PooledBuffer(sizeClass, this.#free);
    buffer.references = 1;
    this.#usedCount += 1;
    return new Uint8Array(buffer, 0, sizeBytes);
  }

  /** Returns a copy with one reference. */
  copy(bytes: Uint8Array): Uint8Array {
    const copy = this.acquire(bytes.length);
    copy.set(bytes);
    return copy;
  }

  /**
   * Leaves the buffers that were not needed since the previous call to the garbage collector. Without regular
   * calls, the pool keeps what each size has needed at its peak.
   */
  trim(): void {
    for (const sizeClass of this.#classes) {
      this.#idleBytes -= sizeClass.idle.splice(0, sizeClass.spareCount).length * sizeClass.bytes;
      sizeClass.spareCount = sizeClass.idle.length;
    }
  }

  #fromSlab(sizeBytes: number): Uint8Array {
    if (this.#slabUsedBytes + sizeBytes >= SLAB_BYTES) {
      this.#slab = new ArrayBuffer(SLAB_BYTES);
      this.#slabUsedBytes = 0;
    }
    this.#slabUsedBytes += sizeBytes;
    return new Uint8Array(this.#slab, this.#slabUsedBytes - sizeBytes, sizeBytes);
  }

  #classBytes(index: number): number {
    return Math.ceil(this.#minPooledBytes * 2 ** (index / CLASSES_PER_DOUBLING));
  }

  /**
   * The smallest class that fits, or a slightly larger one with an idle buffer. Undefined above the largest
   * class.
   */
  #classFor(sizeBytes: number): SizeClass | undefined {
    const first = Math.ceil(Math.log2(sizeBytes / this.#minPooledBytes) * CLASSES_PER_DOUBLING);
    const end = Math.min(first + CLASSES_PER_DOUBLING, this.#classes.length);
    for (let index = first; index < end; index++) {
      if (this.#classes[index]!.idle.length > 0) return this.#classes[index];
    }
    return this.#classes[first];
  }

  #takeIdle(sizeClass: SizeClass): PooledBuffer | undefined {
    const buffer = sizeClass.idle.pop();
    if (buffer !== undefined) this.#idleBytes -= sizeClass.bytes;
    sizeClass.spareCount = Math.min(sizeClass.spareCount, sizeClass.idle.length);
    return buffer;
  }

  readonly #free = (buffer: PooledBuffer): void => {
    this.#usedCount -= 1;
    if (!buffer.isReusable) return;
    if (this.#poison) new Uint8Array(buffer).fill(0xdb);
    buffer.sizeClass.idle.push(buffer);
    this.#idleBytes += buffer.sizeClass.bytes;
    while (this.#idleBytes > this.#maxIdleBytes) {
      const stocked = this.#classes.filter(({ idle }) => idle.length > 0);
      this.#takeIdle(stocked.reduce((one, other) => (other.lastUse < one.lastUse ? other : one)));
    }
  };
}

/**
 * Returns the number of bytes that a view keeps in memory, for use in memory limits. This is the size of the
 * whole underlying buffer, except that small views share a slab and count only with their own length.
 */
export function occupiedBytesOf({ buffer, length }: Pick<Uint8Array, 'buffer' | 'length'>): number {
  return buffer.byteLength === SLAB_BYTES && length < SLAB_BYTES / 2 ? length : buffer.byteLength;
}

/**
 * Returns the pooled buffer behind a view, or undefined if only the garbage collector manages the view's
 * memory.
 */
function pooledBufferOf({ buffer }: Uint8Array): PooledBuffer | undefined {
  if (!(buffer instanceof PooledBuffer) || (buffer.references === 0 && !buffer.isReusable)) return undefined;
  invariant(buffer.references > 0, 'a buffer is not used after its release');
  return buffer;
}

/**
 * Adds a reference. Like the other functions here, it does nothing for bytes that are not from a pool, and
 * then returns false.
 */
export function retainBytes(bytes: Uint8Array): boolean {
  const buffer = pooledBufferOf(bytes);
  if (buffer !== undefined) buffer.references += 1;
  return buffer !== undefined;
}

/** Removes a reference. */
export function releaseBytes(bytes: Uint8Array): void {
  const buffer = pooledBufferOf(bytes);
  if (buffer !== undefined && --buffer.references === 0) buffer.free(buffer);
}

/**
 * Leaves the buffer to the garbage collector, so that its views stay valid for ever. Existing references are
 * still released as usual.
 */
export function unpoolBytes(bytes: Uint8Array): void {
  const buffer = pooledBufferOf(bytes);
  if (buffer !== undefined) buffer.isReusable = false;
}

/** References that end together, such as those of all batches in a response. */
export class BufferLease {
  #retained: Uint8Array[] | undefined = [];

  /**
   * Adds a reference to the bytes for the duration of the lease. A read can finish after its request was
   * cancelled, so the lease may already be released. The buffer is then left to the garbage collector
   * instead.
   */
  retain(bytes: Uint8Array): void {
    if (this.#retained === undefined) unpoolBytes(bytes);
    else if (retainBytes(bytes)) this.#retained.push(bytes);
  }

  /** Releases the references so far. The lease can still be used. */
  clear(): void {
    while (this.#retained !== undefined && this.#retained.length > 0) releaseBytes(this.#retained.pop()!);
  }

  /** Like `clear`, for bytes that the operating system may still use: their buffers are not reused. */
  abandon(): void {
    for (const bytes of this.#retained ?? []) unpoolBytes(bytes);
    this.clear();
  }

  /** Releases all references and ends the lease. Calling this method again has no effect. */
  release(): void {
    this.clear();
    this.#retained = undefined;
  }
}
