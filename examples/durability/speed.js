// Measures one combination of settings on a healthy cluster: first the latency of single records, then the
// rate of many.
import { Buffer } from 'node:buffer';
import { performance } from 'node:perf_hooks';
import { Consumer, Producer } from '@tidemark/client';
import { until } from './cluster.js';

export const RECORD_BYTES = 100;
export const IN_FLIGHT = 1_000;

/** Each of the two parts takes about `durationMs`. */
export async function measureSpeed(cluster, topic, combination, durationMs) {
  const { brokers } = cluster;
  await cluster.createTopic(topic, combination);
  const producer = new Producer({ brokers, config: { acks: combination.acks, 'linger.ms': 0 } });
  const consumer = new Consumer({ brokers });
  const value = Buffer.alloc(RECORD_BYTES, 'x');
  let sent = 0;

  /** Sends one record after the other, and calls `onAcknowledged` with the latency of each. */
  async function sendFor(limitMs, onAcknowledged) {
    const endMs = performance.now() + limitMs;
    do {
      const sentMs = performance.now();
      sent++;
      await producer.send({ topic, value });
      onAcknowledged?.(performance.now() - sentMs);
    } while (performance.now() < endMs);
  }
  const untilReadable = () =>
    until(`all records of ${topic} are readable`, async () => {
      const [end] = await consumer.endOffsets([{ topic, partition: 0 }]);
      return end.offset >= sent;
    });

  try {
    // With acks=0, a broker would drop records until it knows the new topic.
    await untilReadable();
    await sendFor(durationMs / 10);
    const latencies = [];
    await sendFor(durationMs, (ms) => latencies.push(ms));
    latencies.sort((a, b) => a - b);
    await untilReadable();
    const [sentBefore, startedMs] = [sent, performance.now()];
    await Promise.all(Array.from({ length: IN_FLIGHT }, () => sendFor(durationMs)));
    // Otherwise acks=0 would measure how fast buffers fill.
    await untilReadable();
    return {
      perSecond: ((sent - sentBefore) / (performance.now() - startedMs)) * 1_000,
      p50Ms: latencies[Math.floor(latencies.length * 0.5)],
      p99Ms: latencies[Math.floor(latencies.length * 0.99)],
    };
  } finally {
    await Promise.all([producer.close({ timeoutMs: 0 }), consumer.close()]);
  }
}
