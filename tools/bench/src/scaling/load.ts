// A constant load of 1 KB records, written and read by the clients of this process.
import { LatencyHistogram, type LatencySummary } from '@tidemark/cli';
import { Consumer, Producer } from '@tidemark/client';

export const TOPIC = 'scaling';
const VALUE_BYTES = 1_024;
const TICK_MS = 10;

export interface Load {
  readonly partitions: number;
  /** Records per second. */
  readonly rate: number;
  readonly seconds: number;
  /** Each one reads the whole topic. */
  readonly consumers: number;
}

export interface LoadResult {
  readonly acknowledged: LatencySummary;
  /** From the send call to the receipt by a consumer. Empty without consumers. */
  readonly delivered: LatencySummary;
  readonly records: number;
}

/**
 * Writes to an existing topic. `onWarm` is called after a tenth of the time, when the figures begin to count.
 */
export async function steadyLoad(address: string, load: Load, onWarm: () => void): Promise<LoadResult> {
  const { partitions, rate, seconds, consumers } = load;
  const acknowledged = new LatencyHistogram();
  const delivered = new LatencyHistogram();
  const state = { isWarm: false, records: 0 };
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
    if (!state.isWarm) return;
    state.records += 1;
    acknowledged.record(performance.now() - sentMs);
  };
  for (;;) {
    const elapsedMs = performance.now() - startMs;
    if (elapsedMs >= seconds * 1_000) break;
    if (!state.isWarm && elapsedMs >= seconds * 100) {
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
  return { acknowledged: acknowledged.total(), delivered: delivered.total(), records: state.records };
}
