// Measures the time from sending a record or a job to the start of its handler, as an application experiences
// it. Sender and handlers have separate clients with default settings.
import { setTimeout as pause } from 'node:timers/promises';
import { connect, type Tidemark } from '@tidemark/client';

const SEND_INTERVAL_MS = 100;

export const DELIVERY_KINDS = ['record', 'job'] as const;
type DeliveryKind = (typeof DELIVERY_KINDS)[number];
export type DelaysMs = Record<DeliveryKind, number>;

export class HandlerDelays {
  readonly errors = new Set<string>();
  readonly #clients: readonly Tidemark[];
  readonly #timer: NodeJS.Timeout;
  /** The send times of what has not reached its handler yet. They are also the payloads. */
  readonly #open = { record: new Set<number>(), job: new Set<number>() };
  #longestMs: DelaysMs = { record: 0, job: 0 };

  constructor(brokers: readonly string[]) {
    const onError = (error: unknown): void => void this.errors.add(String(error));
    const [sender, worker] = [connect(brokers, { onError }), connect(brokers, { onError })];
    const topic = (client: Tidemark) => client.topic<number>('timed-records', { partitions: 3 });
    const queue = (client: Tidemark) => client.queue<number>('timed-jobs');
    topic(worker).process('timed', ({ data }) => this.#handled('record', data));
    queue(worker).process(({ data }) => this.#handled('job', data), { concurrency: 5 });
    this.#clients = [sender, worker];
    this.#timer = setInterval(() => {
      const sentMs = performance.now();
      for (const kind of DELIVERY_KINDS) this.#open[kind].add(sentMs);
      topic(sender)
        .send(sentMs, { key: String(sentMs) })
        .catch(onError);
      queue(sender).add(sentMs).catch(onError);
    }, SEND_INTERVAL_MS);
  }

  /**
   * Waits for all that was sent so far, and returns the longest delays since the last call. What is still
   * missing after `timeoutMs` counts with its age.
   */
  async take(timeoutMs: number): Promise<DelaysMs> {
    const startMs = performance.now();
    const missing = (kind: DeliveryKind): number[] =>
      [...this.#open[kind]].filter((sentMs) => sentMs <= startMs + SEND_INTERVAL_MS);
    do await pause(SEND_INTERVAL_MS);
    while (DELIVERY_KINDS.flatMap(missing).length > 0 && performance.now() < startMs + timeoutMs);
    for (const kind of DELIVERY_KINDS) for (const sentMs of missing(kind)) this.#handled(kind, sentMs);
    const longestMs = this.#longestMs;
    this.#longestMs = { record: 0, job: 0 };
    return longestMs;
  }

  /** Idempotent. */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#clients.map((client) => client.close({ timeout: '1s' })));
  }

  #handled(kind: DeliveryKind, sentMs: number): void {
    if (!this.#open[kind].delete(sentMs)) return;
    this.#longestMs[kind] = Math.max(this.#longestMs[kind], Math.round(performance.now() - sentMs));
  }
}
