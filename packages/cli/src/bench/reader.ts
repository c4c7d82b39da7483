// Reads the benchmark's records with batch cursors, without creating an object for each record. With
// `stamped`, each record contains its scheduled send time on this process's clock, from which the latency is
// computed.
import type { Consumer } from '@tidemark/client';
import type { BenchMeter } from './meter.ts';

export interface ReadLoadOptions {
  readonly consumer: Consumer;
  readonly records: number;
  readonly meter: BenchMeter;
  readonly stopped: () => boolean;
  readonly signal: AbortSignal;
  readonly stamped?: boolean;
}

export async function runReadLoad({
  consumer,
  records,
  meter,
  stopped,
  signal,
  stamped,
}: ReadLoadOptions): Promise<void> {
  if (records === 0) return;
  for await (const batch of consumer.batches({ signal })) {
    const cursor = batch.cursor();
    const nowMs = performance.now();
    while (cursor.next()) {
      meter.records++;
      meter.bytes += Math.max(cursor.keyLength, 0) + Math.max(cursor.valueLength, 0);
      if (stamped === true) {
        const value = cursor.value();
        if (value !== null) {
          const stamp = new DataView(value.buffer, value.byteOffset, value.length).getFloat64(0);
          meter.latencies.record(nowMs - stamp);
        }
      }
      if (meter.records >= records) return;
    }
    batch.check(cursor);
    if (stopped()) return;
  }
}
