// What the loads of a soak test share: their ledgers, their loops, and the readers that report effects to the
// ledgers.
import { setTimeout as pause } from 'node:timers/promises';
import { Consumer, type ConsumerRecord } from '@tidemark/client';
import { messageOf } from '@tidemark/harness';
import { Ledger } from './ledger.ts';
import type { RunClock } from './run-clock.ts';
import type { SoakCluster } from './soak-cluster.ts';

/** The value of a record or job. It names the write that caused it. */
export interface Effect {
  readonly ledger: string;
  readonly number: number;
  /** Effects with the same key must come in the order of their numbers. */
  readonly orderKey?: string;
}

/** Transactions, jobs, flows and schedules all end with a record in this topic. */
export const EFFECTS = 'soak-effects';
export const PARTITIONS = [0, 1, 2];
/** The message of errors that handlers throw to be retried. */
export const ON_PURPOSE = 'on purpose';

export interface WorkloadOptions {
  readonly soak: SoakCluster;
  readonly clock: RunClock;
  /** A bug of the loads, which the checks must find. */
  readonly planted: 'loss' | 'repeat' | undefined;
  readonly say: (line: string) => void;
  readonly report: (violation: string) => void;
}

export class Workload {
  readonly options: WorkloadOptions;
  readonly ledgers = new Map<string, Ledger>();
  #isWriting = true;

  constructor(options: WorkloadOptions) {
    this.options = options;
  }

  /** The options for a client of the application's user. */
  get client(): SoakCluster['client'] {
    return this.options.soak.client;
  }

  /**
   * Faults cause errors, so they are only logged. A load that keeps failing makes no progress, which its
   * ledger reports.
   */
  readonly onError = (error: unknown): void => {
    if (!messageOf(error).includes(ON_PURPOSE)) this.options.say(`client: ${messageOf(error)}`);
  };

  ledger(name: string): Ledger {
    const ledger = new Ledger(name, () => this.options.clock.nowMs(), this.options.report);
    this.ledgers.set(name, ledger);
    return ledger;
  }

  /** Calls `write` at most once in each period, until `drain`. */
  every(periodMs: number, write: () => Promise<unknown>): void {
    void this.#repeat(periodMs, write, () => this.#isWriting);
  }

  /** Calls `read` at most once in each period, until the process ends. */
  forever(periodMs: number, read: () => Promise<unknown>): void {
    void this.#repeat(periodMs, read, () => true);
  }

  /** Reports each committed record of the topic to the ledger that it names. */
  follow(topic: string): void {
    const config = { ...this.client.config, 'isolation.level': 'read_committed' } as const;
    const consumer = new Consumer({ ...this.client, config });
    consumer.assign(PARTITIONS.map((partition) => ({ topic, partition, position: 'start' })));
    this.forever(100, async () => {
      for (const record of await consumer.poll({ timeoutMs: 5_000 })) {
        const { ledger, number, orderKey } = effectIn(record);
        this.ledgers.get(ledger)!.see(number, orderKey);
      }
    });
  }

  check(): void {
    for (const ledger of this.ledgers.values()) ledger.check();
  }

  /** Stops writing, and resolves when each write has had its effect or missed the deadline. */
  async drain(): Promise<void> {
    this.#isWriting = false;
    do {
      await pause(1_000);
      this.check();
    } while ([...this.ledgers.values()].some(({ outstanding }) => outstanding > 0));
  }

  async #repeat(periodMs: number, action: () => Promise<unknown>, continues: () => boolean): Promise<void> {
    while (continues()) {
      // A constant rate keeps the sizes of the topics independent of the latency.
      await Promise.all([action().catch(this.onError), pause(periodMs)]);
    }
  }
}

export const effectIn = ({ valueBytes }: ConsumerRecord<unknown, unknown>): Effect =>
  JSON.parse(Buffer.from(valueBytes!).toString()) as Effect;
