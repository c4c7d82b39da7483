import { SLAB_BYTES } from './buffer-pool.ts';

/** Joins `parts`, which have `sizeBytes` in total. A single part is returned without a copy. */
export function joinBytes(parts: readonly Uint8Array[], sizeBytes: number): Uint8Array {
  if (parts.length === 1) return parts[0]!;
  const bytes = new Uint8Array(sizeBytes);
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

/** Returns the sum of the lengths of the parts, in bytes. */
export function totalByteLength(parts: readonly Uint8Array[]): number {
  let sizeBytes = 0;
  for (const { length } of parts) sizeBytes += length;
  return sizeBytes;
}

/**
 * A view keeps its whole buffer in memory. If it is less than a quarter of a buffer above `SLAB_BYTES`, it
 * should be copied before it is kept.
 */
export function isSparseView({ length, buffer }: Pick<Uint8Array, 'buffer' | 'length'>): boolean {
  return buffer.byteLength > Math.max(length * 4, SLAB_BYTES);
}
