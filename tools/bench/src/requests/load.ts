// Requests at a constant rate, and their latencies.
import { setTimeout as delay } from 'node:timers/promises';
import { LatencyHistogram, type LatencySummary } from '@tidemark/cli';
import type { Requester } from '@tidemark/client';
import { TOPIC } from './topic.ts';

export interface RequestLoad {
  /** Requests per second. */
  readonly rate: number;
  readonly seconds: number;
}

export interface RequestFigures {
  readonly latency: LatencySummary;
  readonly repliesPerSecond: number;
  readonly failed: number;
}

const VALUE = Buffer.alloc(100);
const TIMEOUT_MS = 10_000;

/** Sends requests until the time is over, and waits for their replies. */
export async function requestLoad(
  requester: Pick<Requester, 'request'>,
  { rate, seconds }: RequestLoad,
): Promise<RequestFigures> {
  const latency = new LatencyHistogram();
  let replies = 0;
  let failed = 0;
  const request = async (): Promise<void> => {
    const startMs = performance.now();
    try {
      await requester.request({ topic: TOPIC, value: VALUE }, { timeoutMs: TIMEOUT_MS });
      latency.record(performance.now() - startMs);
      replies += 1;
    } catch {
      failed += 1;
    }
  };
  const startMs = performance.now();
  const elapsedSeconds = (): number => (performance.now() - startMs) / 1_000;
  const pending: Promise<void>[] = [];
  while (elapsedSeconds() < seconds) {
    while (pending.length < elapsedSeconds() * rate) pending.push(request());
    await delay(1);
  }
  await Promise.all(pending);
  return { latency: latency.total(), repliesPerSecond: replies / elapsedSeconds(), failed };
}
