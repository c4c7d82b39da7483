// A reader: a production Consumer in its own process. It polls, is restarted, and reports deliveries to the
// history. Like an application, it continues after errors.

import { partitionName } from '@tidemark/core';
import { Consumer, stringDeserializer, type TopicPartition } from '@tidemark/client';
import { type SimWorld } from '../cluster/nodes/sim-world.ts';
import { type SimPrng } from '../ports/sim-prng.ts';
import { type ClientNetwork } from './client-network.ts';
import { ClientProcess } from './client-process.ts';
import { type GroupProtocolChoice, groupProtocolConfig } from './group-protocol.ts';
import { type DeliveryHistory } from './delivery-history.ts';

export type ReaderMode =
  /** A member of a consumer group. */
  | { readonly how: 'subscribe'; readonly topics: () => readonly string[] | RegExp }
  /** Reads all partitions without a group. */
  | { readonly how: 'assign-all'; readonly topics: () => readonly string[] | RegExp };

export interface ReaderOptions {
  readonly group: string;
  readonly name: string;
  readonly reading: ReaderMode;
  readonly reset: 'earliest' | 'latest';
  readonly protocol: GroupProtocolChoice | undefined;
}

type Delivered = (value: string, offset: number) => void;

const POLL_MS = 200;
const AFTER_ERROR_MS = 50;
const CLOSE_MS = 1_000;

export class GroupReader {
  readonly #world: SimWorld;
  readonly #network: ClientNetwork;
  readonly #history: DeliveryHistory;
  readonly #options: ReaderOptions;
  readonly #prng: SimPrng;
  #process: ClientProcess | undefined;
  #consumer: Consumer<Uint8Array, string> | undefined;
  #starts = 0;
  #spans = new Map<string, Delivered>();
  #assignedSinceMs: number | undefined;
  #lastError: { readonly atMs: number; readonly text: string } | undefined;

  constructor(
    world: SimWorld,
    network: ClientNetwork,
    history: DeliveryHistory,
    options: ReaderOptions,
    prng: SimPrng,
  ) {
    this.#world = world;
    this.#network = network;
    this.#history = history;
    this.#options = options;
    this.#prng = prng;
  }

  get name(): string {
    return this.#options.name;
  }

  /** When the current process got its first partitions from the group. Undefined before that. */
  get assignedSinceMs(): number | undefined {
    return this.#assignedSinceMs;
  }

  /** The last error that the application saw, unless it is older than `ms`. */
  errorWithin(ms: number): string | undefined {
    const last = this.#lastError;
    if (last === undefined || this.#world.clock.monotonicMs() - last.atMs > ms) return undefined;
    return `${this.name}: ${last.text}`;
  }

  start(): void {
    const { name, group, reading, reset, protocol } = this.#options;
    const start = ++this.#starts;
    const process = new ClientProcess(this.#world, this.#network, name, this.#prng.fork(`start ${start}`));
    this.#process = process;
    this.#spans = new Map();
    const groupConfig =
      reading.how === 'subscribe'
        ? {
            'group.id': group,
            ...groupProtocolConfig(protocol, this.#prng),
            'auto.commit.interval.ms': 200,
            'max.poll.interval.ms': 5_000,
          }
        : {};
    const consumer = new Consumer<Uint8Array, string>({
      ...process.options,
      valueDeserializer: stringDeserializer,
      config: {
        'request.timeout.ms': 1_000,
        'auto.offset.reset': reset,
        'client.rack': process.rack,
        ...groupConfig,
      },
      onTruncation: ({ topic, partition }) => this.#spans.delete(partitionName(topic, partition)),
    });
    this.#consumer = consumer;
    this.#begin(consumer);
    void this.#read(process, consumer);
  }

  /** Subscribes again, to the current topics. */
  resubscribe(): void {
    if (this.#consumer !== undefined) this.#begin(this.#consumer);
  }

  /** `kill` ends the process without leaving the group. */
  async stop(how: 'kill' | 'close'): Promise<void> {
    const [process, consumer] = [this.#process, this.#consumer];
    this.#process = undefined;
    this.#consumer = undefined;
    this.#assignedSinceMs = undefined;
    this.#world.clock.trace.note('reader stops', this.name, how);
    if (how === 'close') await consumer?.close({ timeoutMs: CLOSE_MS });
    process?.kill();
  }

  #begin(consumer: Consumer<Uint8Array, string>): void {
    const { reading } = this.#options;
    const topics = reading.topics();
    this.#world.clock.trace.note('reader', this.name, String(topics));
    const forget = (partitions: readonly TopicPartition[]): void => {
      for (const { topic, partition } of partitions) this.#spans.delete(partitionName(topic, partition));
    };
    if (reading.how === 'subscribe') {
      consumer.subscribe(topics, {
        onAssigned: (partitions) => {
          forget(partitions);
          this.#world.clock.trace.note('reader assigned', this.name, namesOf(partitions));
          if (partitions.length > 0 && this.#consumer === consumer) {
            this.#assignedSinceMs ??= this.#world.clock.monotonicMs();
          }
        },
        onRevoked: forget,
      });
      return;
    }
    // The reader starts again from the beginning.
    this.#spans = new Map();
    const again = (): void => {
      if (this.#consumer === consumer) this.#begin(consumer);
    };
    // Rejects if no broker returns the metadata.
    consumer.assignAll(topics, { onChange: ({ removed }) => forget(removed) }).catch((error: unknown) => {
      this.#failed(error);
      this.#process?.clock.after(AFTER_ERROR_MS, again);
    });
  }

  async #read(process: ClientProcess, consumer: Consumer<Uint8Array, string>): Promise<void> {
    while (this.#consumer === consumer) {
      try {
        const records = await consumer.poll({ timeoutMs: POLL_MS });
        // A poll may return after the reader has been restarted. The new consumer's positions are independent
        // of it.
        const spans = this.#consumer === consumer ? this.#spans : new Map<string, Delivered>();
        for (const { topic, partition, offset, value } of records) {
          const name = partitionName(topic, partition);
          let span = spans.get(name);
          if (span === undefined) {
            span = this.#history.span(this.#options.group, `${this.name} ${name}`);
            spans.set(name, span);
          }
          span(value ?? '', offset);
        }
        if (records.length > 0) this.#world.clock.trace.note('delivered', this.name, records.length);
      } catch (error) {
        if (this.#consumer !== consumer) return;
        this.#failed(error);
        await process.pause(AFTER_ERROR_MS);
      }
    }
  }

  #failed(error: unknown): void {
    const text = error instanceof Error ? error.message : String(error);
    this.#world.clock.trace.note('reader error', this.name, text);
    this.#lastError = { atMs: this.#world.clock.monotonicMs(), text };
  }
}

function namesOf(partitions: readonly TopicPartition[]): string {
  return partitions.map(({ topic, partition }) => partitionName(topic, partition)).join(' ');
}
