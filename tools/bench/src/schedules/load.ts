// Schedules records, and measures how late they are delivered while other records are written.
import { setTimeout as delay } from 'node:timers/promises';
import { LatencyHistogram } from '@tidemark/cli';
import { Consumer, Producer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';

export interface ScheduleLoad {
  /** Scheduled records, whose times are spread evenly over `seconds`. */
  readonly records: number;
  readonly seconds: number;
  /** Other records per second, as soon as all scheduled records are accepted. */
  readonly rate: number;
}

/** ScheduleLoad.java prints the same figures. */
export interface ScheduleFigures {
  /** Until all records were accepted. */
  readonly scheduledSeconds: number;
  readonly delivered: number;
  /** Delivered more than once. */
  readonly repeated: number;
  readonly early: number;
  /** After the time of the record, at a consumer. */
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

const TOPIC = 'scheduled';
const OTHERS = 'others';
const PARTITIONS = 6;
export const VALUE_BYTES = 100;
/** Time to schedule all records before the first one is due. */
export const leadMs = ({ records }: ScheduleLoad): number => Math.max(30_000, Math.ceil(records / 10));
/** Ends the measurement this long after the last time, even if records are missing. */
export const MAX_LATE_MS = 60_000;
const TICK_MS = 10;
const MAX_PENDING = 10_000;

export async function scheduleLoad(address: string, load: ScheduleLoad): Promise<ScheduleFigures> {
  const { records, seconds, rate } = load;
  const brokers = [address];
  const admin = new Admin({ brokers });
  for (const name of [TOPIC, OTHERS]) await admin.topics.create({ name, partitions: PARTITIONS });
  await admin.close();
  const consumer = new Consumer({ brokers });
  const places = Array.from({ length: PARTITIONS }, (_, partition) => ({ topic: TOPIC, partition }));
  consumer.assign(places.map((place) => ({ ...place, position: 'start' as const })));
  const late = new LatencyHistogram();
  const seen = new Uint8Array(records);
  const counts = { delivered: 0, repeated: 0, early: 0 };
  const run = consumer.run({
    eachMessage: ({ value }) => {
      const content = Buffer.from(value as Uint8Array);
      const lateMs = Date.now() - content.readDoubleBE(0);
      const record = content.readUInt32BE(8);
      if (seen[record] === 1) counts.repeated += 1;
      else counts.delivered += 1;
      seen[record] = 1;
      if (lateMs < 0) counts.early += 1;
      late.record(lateMs);
    },
  });
  const producer = new Producer({ brokers });
  try {
    const startMs = Date.now();
    const firstMs = startMs + leadMs(load);
    const endMs = firstMs + seconds * 1_000;
    const pending = new Set<Promise<unknown>>();
    for (let record = 0; record < records; record++) {
      const deliverAtMs = firstMs + Math.floor((record * seconds * 1_000) / records);
      const value = Buffer.alloc(VALUE_BYTES);
      value.writeDoubleBE(deliverAtMs);
      value.writeUInt32BE(record, 8);
      const sent = producer
        .send({ topic: TOPIC, partition: record % PARTITIONS, value, deliverAtMs })
        .finally(() => pending.delete(sent));
      pending.add(sent);
      if (pending.size >= MAX_PENDING) await Promise.race(pending);
    }
    await Promise.all(pending);
    const scheduledSeconds = (Date.now() - startMs) / 1_000;
    if (Date.now() > firstMs) throw new Error(`scheduling took ${scheduledSeconds.toFixed(0)} s`);
    await writeOthers(producer, rate, endMs);
    while (counts.delivered < records && Date.now() < endMs + MAX_LATE_MS) await delay(TICK_MS);
    const { p50Ms, p99Ms, maxMs } = late.total();
    return { scheduledSeconds, ...counts, p50Ms, p99Ms, maxMs };
  } finally {
    await producer.close();
    await consumer.close();
    await run;
  }
}

async function writeOthers(producer: Producer, rate: number, endMs: number): Promise<void> {
  const startMs = Date.now();
  const value = Buffer.alloc(VALUE_BYTES);
  const pending = new Set<Promise<unknown>>();
  let count = 0;
  while (Date.now() < endMs) {
    for (const due = ((Date.now() - startMs) * rate) / 1_000; count < due; count++) {
      const sent = producer
        .send({ topic: OTHERS, partition: count % PARTITIONS, value })
        .finally(() => pending.delete(sent));
      pending.add(sent);
    }
    await delay(TICK_MS);
  }
  await Promise.all(pending);
}
