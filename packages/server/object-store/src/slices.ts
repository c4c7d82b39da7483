/**
 * Divides the concatenated parts into slices of `sizeBytes` and a shorter last one. A slice is a list of
 * views; nothing is copied.
 */
export function* slicesOf(parts: readonly Uint8Array[], sizeBytes: number): Generator<Uint8Array[]> {
  let slice: Uint8Array[] = [];
  let room = sizeBytes;
  for (const part of parts) {
    for (let at = 0; at < part.length;) {
      const view = part.subarray(at, at + room);
      slice.push(view);
      at += view.length;
      room -= view.length;
      if (room > 0) continue;
      yield slice;
      slice = [];
      room = sizeBytes;
    }
  }
  if (slice.length > 0) yield slice;
}
