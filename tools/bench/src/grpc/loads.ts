// The loads of the gRPC benchmark, with the sizes and rates of those in `load/streams`. Each gets an empty topic, and connects before it measures.
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Countdown } from '../side-by-side/countdown.ts';
import { closedLoop, type Figures, type Meter } from '../side-by-side/meter.ts';
import { PARTITIONS, type BenchRecord, type StreamClient, type Writer } from './stream-client.ts';

export const LOADS = {
  bulk: { shown: ['perSecond', 'serverCpuUs', 'clientCpuUs'], run: bulk },
  services: { shown: ['perSecond', 'p50Ms', 'p99Ms', 'serverCpuUs', 'clientCpuUs'], run: services },
  // The rate shows whether a system has kept up.
  steady: { shown: ['perSecond', 'p50Ms', 'p99Ms', 'serverCpuUs', 'clientCpuUs'], run: steady },
} as const;

export type LoadName = keyof typeof LOADS;

const RECORD_BYTES = 1_024;
const RECORDS_PER_CALL = 600;
const BULK_CALLERS = 4;
const SERVICES = 64;
const SERVICE_RECORD_BYTES = 200;
const STEADY_RECORDS_PER_MS = 5;
const STEADY_LINGER_MS = 5;

const recordOf = (sequence: number, value: Buffer): BenchRecord => ({
  partition: sequence % PARTITIONS,
  value,
});

/** Sends one byte with its number to every partition, so that the writer has all its connections. */
async function connectedWriter(client: StreamClient): Promise<Writer> {
  const writer = await client.openWriter();
  await writer.send(Array.from({ length: PARTITIONS }, (_, at) => recordOf(at, Buffer.of(at))));
  return writer;
}

async function bulk(client: StreamClient, meter: Meter, seconds: number): Promise<Figures> {
  const writer = await connectedWriter(client);
  const value = randomBytes(RECORD_BYTES);
  const records = Array.from({ length: RECORDS_PER_CALL }, (_, at) => recordOf(at, value));
  const callers = Array.from({ length: BULK_CALLERS }, () => () => writer.send(records));
  const figures = await closedLoop(meter, seconds, callers, RECORDS_PER_CALL);
  await writer.close();
  return figures;
}

async function services(client: StreamClient, meter: Meter, seconds: number): Promise<Figures> {
  const writers = await Promise.all(Array.from({ length: SERVICES }, () => connectedWriter(client)));
  const value = randomBytes(SERVICE_RECORD_BYTES);
  const callers = writers.map((writer) => (sequence: number) => writer.send([recordOf(sequence, value)]));
  const figures = await closedLoop(meter, seconds, callers);
  await Promise.all(writers.map((writer) => writer.close()));
  return figures;
}

/** Latency runs from the intended send time to the consumer, so it includes the time for which records are collected. */
async function steady(client: StreamClient, meter: Meter, seconds: number): Promise<Figures> {
  const total = Math.ceil(1_000 * seconds * STEADY_RECORDS_PER_MS);
  const [ready, received] = [new Countdown(PARTITIONS), new Countdown(total)];
  let startMs = 0;
  const writer = await connectedWriter(client);
  const reader = await client.openReader((value) => {
    if (value.length === 1) {
      ready.arrive(value[0]!);
      return;
    }
    const sequence = new DataView(value.buffer, value.byteOffset).getUint32(0);
    meter.addLatency(startMs + sequence / STEADY_RECORDS_PER_MS);
    received.arrive(sequence);
  });
  await ready.done;
  const filler = randomBytes(RECORD_BYTES);
  const numbered = (sequence: number): BenchRecord => {
    const value = Buffer.from(filler);
    value.writeUInt32BE(sequence);
    return recordOf(sequence, value);
  };
  meter.start();
  startMs = performance.now();
  const sends: Promise<unknown>[] = [];
  for (let sent = 0; sent < total;) {
    await Promise.all([sleep(STEADY_LINGER_MS), sends.at(-client.maxPendingSends)]);
    const due = Math.min(total, Math.floor((performance.now() - startMs) * STEADY_RECORDS_PER_MS));
    const length = Math.min(due - sent, RECORDS_PER_CALL);
    sends.push(writer.send(Array.from({ length }, () => numbered(sent++))));
  }
  await Promise.all([received.done, ...sends]);
  const figures = meter.stop(total);
  await Promise.all([writer.close(), reader.close()]);
  return figures;
}
