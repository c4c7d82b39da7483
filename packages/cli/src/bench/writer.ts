// Writes the benchmark's records, at full speed or at a fixed rate. Most records use the client's
// allocation-free path. Like Kafka's tool, every nth record is sent with a callback to sample the latency.
import type { Producer } from '@tidemark/client';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { SendSchedule, type BenchPayload } from './load.ts';
import type { BenchMeter } from './meter.ts';

export interface WriteLoadOptions {
  readonly producer: Producer<Uint8Array, Uint8Array>;
  readonly topic: string;
  readonly payload: BenchPayload;
  readonly records: number;
  readonly ratePerSecond: number | undefined;
  readonly meter: BenchMeter;
  /** Returns true when no more records should be written: the time is up or the command was interrupted. */
  readonly stopped: () => boolean;
  /** Replaces the payload's value, for benchmarks that measure the latency in the reader. */
  readonly value?: (record: number, intendedMs: number) => Buffer;
}

/** At full speed, the event loop runs after this many records so that the network can make progress. */
const RECORDS_PER_YIELD = 500;
/** At full speed, one of this many records is sampled. */
const FULL_SPEED_SAMPLE = 16;
const MAX_SAMPLES_PER_SECOND = 20_000;

/** Resolves when all records have been acknowledged or have failed. */
export async function runWriteLoad(order: WriteLoadOptions): Promise<void> {
  const { producer, records, ratePerSecond, stopped } = order;
  const schedule = new SendSchedule(performance.now(), ratePerSecond);
  const sampleEvery =
    ratePerSecond === undefined
      ? FULL_SPEED_SAMPLE
      : Math.max(1, Math.ceil(ratePerSecond / MAX_SAMPLES_PER_SECOND));
  let sent = 0;
  while (sent < records && !stopped()) {
    const due = Math.min(records, schedule.due(performance.now()), sent + RECORDS_PER_YIELD);
    while (sent < due) {
      if (!writeOne(order, schedule, sent, sent % sampleEvery === 0)) await producer.ready();
      sent++;
    }
    if (ratePerSecond === undefined || sent < schedule.due(performance.now())) await nextTurn();
    else await pause(1);
  }
  await producer.flush();
}

function writeOne(
  order: WriteLoadOptions,
  schedule: SendSchedule,
  record: number,
  sampled: boolean,
): boolean {
  const { producer, topic, payload, meter } = order;
  const nowMs = sampled || order.value !== undefined ? performance.now() : 0;
  const key = payload.key(record);
  const value = order.value?.(record, schedule.intendedMs(record, nowMs)) ?? payload.value(record);
  meter.records++;
  meter.bytes += value.length + (key?.length ?? 0);
  if (!sampled || order.value !== undefined) return producer.sendBytes(topic, undefined, key, value);
  const intendedMs = schedule.intendedMs(record, nowMs);
  producer.send({ topic, key, value }, (error) => {
    if (error === undefined) meter.latencies.record(performance.now() - intendedMs);
  });
  return true;
}
