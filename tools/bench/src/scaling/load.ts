// A constant load of 1 KB records, written and read by the clients of this process.
import { LatencyHistogram, type LatencySummary } from '@tidemark/cli';
import { Consumer, Producer } from '@tidemark/client';

export const TOPIC = 'scaling';
const VALUE_BYTES = 1_024;
const TICK_MS = 10;
/** The first write to a partition creates its segment. With 1,000 partitions, those take over a second. */
const WARM_UP_MS = 3_000;

export interface Load {
  readonly partitions: number;
  /** Records per second. */
  readonly rate: number;
  /** The duration, including the warm-up. */
  readonly seconds: number;
  /** Each one reads the whole topic. */
  readonly consumers: number;
}

export interface LoadResult {
  readonly acknowledged: LatencySummary;
  /** From the send call to the receipt by a consumer. Empty without consumers. */
  readonly delivered: LatencySummary;
  readonly records: number;
  /** The longest time of a write during the warm-up, which the other figures leave out. */
  readonly slowestFirstMs: number;
}

/** Writes to an existing topic. `onWarm` is called after `WARM_UP_MS`, when the figures begin to count. */
export async function steadyLoad(address: string, load: Load, onWarm: () => void): Promise<LoadResult> {
  const { partitions, rate, seconds, consumers } = load;
  const acknowledged = new LatencyHistogram();
  const delivered = new LatencyHistogram();
  const state = { isWarm: false, records: 0, slowestFirstMs: 0 };
  const places = Array.from({ length: partitions }, (_, partition) => ({ topic: TOPIC, partition }));
  const readers = await Promise.all(
    Array.from({ length: consumers }, async () => {
      const consumer = new Consumer({ brokers: [address] });
      consumer.assign(places.map((place) => ({ ...place, position: 'end' as const })));
      await Promise.all(places.map((place) => consumer.position(place)));
      return consumer;
    }),
  );
  const runs = readers.map((consumer) =>
    consumer.run({
      eachMessage: ({ value }) => {
        if (state.isWarm)
          delivered.record(performance.now() - Buffer.from(value as Uint8Array).readDoubleBE(0));
      },
    }),
  );
  const producer = new Producer({ brokers: [address] });
  await producer.partitionsFor(TOPIC);
  const startMs = performance.now();
  const pending = new Set<Promise<void>>();
  let sent = 0;
  const send = async (): Promise<void> => {
    const value = Buffer.alloc(VALUE_BYTES);
    const sentMs = performance.now();
    value.writeDoubleBE(sentMs);
    await producer.send({ topic: TOPIC, partition: sent++ % partitions, value });
    const latencyMs = performance.now() - sentMs;
    if (state.isWarm) {
      state.records += 1;
      acknowledged.record(latencyMs);
    } else state.slowestFirstMs = Math.max(state.slowestFirstMs, latencyMs);
  };
  for (;;) {
    const elapsedMs = performance.now() - startMs;
    if (elapsedMs >= seconds * 1_000) break;
    if (!state.isWarm && elapsedMs >= WARM_UP_MS) {
      state.isWarm = true;
      onWarm();
    }
    while (sent < (elapsedMs * rate) / 1_000) {
      const one = send().finally(() => pending.delete(one));
      pending.add(one);
    }
    await new Promise((resolve) => setTimeout(resolve, TICK_MS));
  }
  await Promise.all(pending);
  await producer.close();
  await Promise.all(readers.map((consumer) => consumer.close()));
  await Promise.all(runs);
  const { records, slowestFirstMs } = state;
  return { acknowledged: acknowledged.total(), delivered: delivered.total(), records, slowestFirstMs };
}
