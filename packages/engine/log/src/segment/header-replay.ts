// Iterates over the batch headers between two offsets, across segments. Contract: calls `visit` for each
// complete batch in order. Does not check the CRC. Rejects with CORRUPT_MESSAGE at an invalid batch.

import { TidemarkError } from '@tidemark/core';
import { batchBaseOffset, batchLastOffset } from '@tidemark/record';
import { BatchScanner } from './batch-scanner.ts';
import type { LogContext } from '../log-context.ts';
import type { SegmentList } from './segment-list.ts';

export type HeaderVisitor = (bytes: Uint8Array, at: number, baseOffset: number, lastOffset: number) => void;

/** Visits batches whose last offset is at or above `from` and below `to`, until `isDone` returns true. */
export async function replayHeaders(
  context: LogContext,
  segments: SegmentList,
  from: number,
  to: number,
  visit: HeaderVisitor,
  isDone = (): boolean => false,
): Promise<void> {
  let buffer: Uint8Array | undefined;
  for (let index = Math.max(segments.floorIndex(from), 0); index < segments.count; index++) {
    const segment = segments.at(index)!;
    if (segment.baseOffset >= to) return;
    const { offsets } = await context.indexes.load(segment, segments.endOffsetOf(index, to));
    const held = await context.files.hold(segment.path);
    try {
      const position = offsets.lookup(from);
      const options = { position, checkCrc: false, endOffset: to, buffer };
      const scanner = new BatchScanner(held.file, segment.sizeBytes, options);
      for (let step = scanner.next(); step !== 'end'; step = scanner.next()) {
        if (step === 'fill') await scanner.fill();
        else if (step === 'corrupt') {
          const where = `${segment.path} at byte ${scanner.position}`;
          throw new TidemarkError('CORRUPT_MESSAGE', `The batch in ${where}: ${scanner.fault}.`);
        } else {
          const baseOffset = batchBaseOffset(scanner.bytes, scanner.at);
          const lastOffset = batchLastOffset(scanner.bytes, scanner.at);
          if (lastOffset >= to) break;
          if (lastOffset >= from) visit(scanner.bytes, scanner.at, baseOffset, lastOffset);
          if (isDone()) return;
        }
      }
      buffer = scanner.buffer;
    } finally {
      await held.release();
    }
  }
}
