// Which cancelled records of a partition are remembered: the latest ones, so that a repeated request has the same result, and those with the
// highest offsets. So it is known without further state below which offset cancellations may have been forgotten.

import type { Offset } from '@tidemark/core';

/** Of each kind. */
const REMEMBERED = 1_000;

/** No cancellation at or above this offset was forgotten. */
export function rememberedFrom(cancelled: ReadonlySet<Offset>): number {
  return cancelled.size < REMEMBERED ? 0 : Float64Array.from(cancelled).sort().at(-REMEMBERED)!;
}

/** The cancellation to forget before another one is added, if any. `cancelled` has the oldest first. */
export function nextToForget(cancelled: ReadonlySet<Offset>): Offset | undefined {
  if (cancelled.size < 2 * REMEMBERED) return undefined;
  const from = rememberedFrom(cancelled);
  for (const offset of cancelled) if (offset < from) return offset;
  return undefined;
}
