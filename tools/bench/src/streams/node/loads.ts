// The loads of the Node clients, with the sizes and rates of those in `load/streams/loads.go`.
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Countdown } from '../../side-by-side/countdown.ts';
import { closedLoop, type Figures, type Meter } from '../../side-by-side/meter.ts';
import type { Load } from '../clients.ts';
import { type BenchRecord, type StreamClient, type Target, type Writer } from './stream-client.ts';

type NodeLoad = (client: StreamClient, meter: Meter, seconds: number) => Promise<Figures>;

export const NODE_LOADS: Readonly<Partial<Record<Load, NodeLoad>>> = {
  bulk,
  replay,
  handlers: (...args) => singleRecords(1, ...args),
  services: (...args) => singleRecords(CALLERS, ...args),
  steady: (...args) => fixedRate({ recordsPerMs: 5, consumers: 1 }, ...args),
  fanout: (...args) => fixedRate({ recordsPerMs: 0.5, consumers: 30 }, ...args),
};

const RECORD_BYTES = 1_024;
const RECORDS_PER_CALL = 600;
const BULK_CALLERS = 4;
const CALLERS = 64;
const SINGLE_RECORD_BYTES = 200;
const LINGER_MS = 5;
const KEY_COUNT = 100_000;
/** The first record of each partition has this size, which tells it from those of the load. */
const FIRST_RECORD_BYTES = 4;

const recordOf = ({ keys, partitions }: Target, sequence: number, value: Buffer): BenchRecord =>
  keys ? { key: `customer-${sequence % KEY_COUNT}`, value } : { partition: sequence % partitions, value };

/** A copy of `filler` that begins with the number. */
function numbered(filler: Buffer, number: number): Buffer {
  const value = Buffer.from(filler);
  value.writeUInt32BE(number);
  return value;
}

/** Sends its number to every partition, so that the writer has all its connections. */
async function connectedWriter(client: StreamClient): Promise<Writer> {
  const writer = await client.openWriter();
  const first = (partition: number) => ({
    partition,
    value: numbered(Buffer.alloc(FIRST_RECORD_BYTES), partition),
  });
  await writer.send(Array.from({ length: client.target.partitions }, (_, at) => first(at)));
  return writer;
}

async function bulk(client: StreamClient, meter: Meter, seconds: number): Promise<Figures> {
  const writer = await connectedWriter(client);
  const value = randomBytes(RECORD_BYTES);
  const recordsOf = (call: number) =>
    Array.from({ length: RECORDS_PER_CALL }, (_, at) =>
      recordOf(client.target, call * RECORDS_PER_CALL + at, value),
    );
  const callers = Array.from({ length: BULK_CALLERS }, () => (call: number) => writer.send(recordsOf(call)));
  const figures = await closedLoop(meter, seconds, callers, RECORDS_PER_CALL);
  await writer.close();
  // The latency of a call with many records is not comparable with the other latencies.
  return { ...figures, p50Ms: undefined, p99Ms: undefined };
}

async function replay(client: StreamClient, meter: Meter): Promise<Figures> {
  const total = await client.countRecords();
  const received = new Countdown(total);
  let sequence = 0;
  meter.start();
  const reader = await client.openReader(() => received.arrive(sequence++));
  await received.done;
  const figures = meter.stop(total);
  await reader.close();
  return figures;
}

async function singleRecords(
  producers: number,
  client: StreamClient,
  meter: Meter,
  seconds: number,
): Promise<Figures> {
  const writers = await Promise.all(Array.from({ length: producers }, () => connectedWriter(client)));
  const value = randomBytes(SINGLE_RECORD_BYTES);
  const callers = Array.from(
    { length: CALLERS },
    (_, at) => (sequence: number) =>
      writers[at % producers]!.send([recordOf(client.target, sequence, value)]),
  );
  const figures = await closedLoop(meter, seconds, callers);
  await Promise.all(writers.map((writer) => writer.close()));
  return figures;
}

/**
 * Latency runs from the intended send time to the consumer, so it includes the time for which records are
 * collected.
 */
async function fixedRate(
  { recordsPerMs, consumers }: { readonly recordsPerMs: number; readonly consumers: number },
  client: StreamClient,
  meter: Meter,
  seconds: number,
): Promise<Figures> {
  const total = Math.ceil(1_000 * seconds * recordsPerMs);
  const { partitions } = client.target;
  const [ready, received] = [new Countdown(consumers * partitions), new Countdown(consumers * total)];
  let startMs = 0;
  const writer = await connectedWriter(client);
  const onValue = (consumer: number, value: Uint8Array): void => {
    const sequence = new DataView(value.buffer, value.byteOffset).getUint32(0);
    if (value.length === FIRST_RECORD_BYTES) {
      ready.arrive(consumer * partitions + sequence);
      return;
    }
    meter.addLatency(startMs + sequence / recordsPerMs);
    received.arrive(consumer * total + sequence);
  };
  const readers = await Promise.all(
    Array.from({ length: consumers }, (_, at) => client.openReader((value) => onValue(at, value))),
  );
  await ready.done;
  const filler = randomBytes(RECORD_BYTES);
  const record = (sequence: number) => recordOf(client.target, sequence, numbered(filler, sequence));
  meter.start();
  startMs = performance.now();
  const sends: Promise<unknown>[] = [];
  for (let sent = 0; sent < total;) {
    await Promise.all([sleep(LINGER_MS), sends.at(-client.maxPendingSends)]);
    const due = Math.min(total, Math.floor((performance.now() - startMs) * recordsPerMs));
    const length = Math.min(due - sent, RECORDS_PER_CALL);
    sends.push(writer.send(Array.from({ length }, () => record(sent++))));
  }
  await Promise.all([received.done, ...sends]);
  const figures = meter.stop(total);
  await Promise.all([writer, ...readers].map((each) => each.close()));
  return figures;
}
