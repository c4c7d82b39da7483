// Writes records with unique values to one topic with a production Producer. At the end, it retries until one
// more record is acknowledged.

import { encodeUtf8 } from '@tidemark/core';
import { Producer, stringSerializer } from '@tidemark/client';
import { type SimWorld } from '../cluster/nodes/sim-world.ts';
import { type SimPrng } from '../ports/sim-prng.ts';
import { type ClientNetwork } from './client-network.ts';
import { ClientProcess } from './client-process.ts';
import { type DeliveryHistory } from './delivery-history.ts';

export class TopicWriter {
  readonly topic: string;
  readonly name: string;
  readonly #world: SimWorld;
  readonly #history: Pick<DeliveryHistory, 'acknowledge'>;
  readonly #prng: SimPrng;
  readonly #recordKey: (value: string) => string | undefined;
  readonly #process: ClientProcess;
  readonly #producer: Producer<Uint8Array, string>;
  #written = 0;
  #underWay = 0;
  #acknowledgedMs = -1;
  #isFinishing = false;
  #hasFinished = false;
  lastFailure = '';
  /** Returns text to append to the value with this number. */
  padding: (number: number) => string = () => '';

  constructor(
    world: SimWorld,
    network: ClientNetwork,
    history: Pick<DeliveryHistory, 'acknowledge'>,
    topic: string,
    prng: SimPrng,
    recordKey: (value: string) => string | undefined = () => undefined,
  ) {
    this.topic = topic;
    this.name = `writer-${topic}`;
    this.#world = world;
    this.#history = history;
    this.#prng = prng;
    this.#recordKey = recordKey;
    this.#process = new ClientProcess(world, network, this.name, prng.fork('process'));
    this.#producer = new Producer<Uint8Array, string>({
      ...this.#process.options,
      valueSerializer: stringSerializer,
      config: {
        'linger.ms': 0,
        'request.timeout.ms': 1_000,
        'delivery.timeout.ms': 5_000,
        'max.block.ms': 3_000,
      },
    });
  }

  /** All records are settled, and the last ones are acknowledged. */
  get isDone(): boolean {
    return this.#hasFinished && this.#underWay === 0;
  }

  /** Writes 1 to `burst` records at a time, every `pauseMs` on average. */
  start(pauseMs: number, burst = 1): void {
    this.#process.clock.after((this.#prng.below(2_000) * pauseMs) / 1_000, () => {
      if (this.#isFinishing) return;
      for (let left = burst > 1 ? this.#prng.below(burst) : 0; left >= 0; left--) void this.write();
      this.start(pauseMs, burst);
    });
  }

  /** Returns the error if the record was not acknowledged, or undefined. */
  async write(partition?: number): Promise<string | undefined> {
    const value = `${this.topic}/${++this.#written}${this.padding(this.#written)}`;
    this.#underWay++;
    try {
      const key = this.#recordKey(value);
      const record = { topic: this.topic, value, partition };
      const receipt = await this.#producer.send(
        key === undefined ? record : { ...record, key: encodeUtf8(key) },
      );
      this.#history.acknowledge(value, receipt);
      this.#world.work.records++;
      if (this.#acknowledgedMs !== this.#world.clock.monotonicMs()) this.#world.work.batches++;
      this.#acknowledgedMs = this.#world.clock.monotonicMs();
      return undefined;
    } catch (error) {
      this.lastFailure = error instanceof Error ? error.message : String(error);
      this.#world.clock.trace.note('not written', value, this.lastFailure);
      return this.lastFailure;
    } finally {
      this.#underWay--;
    }
  }

  /** Writes one more record, or one to each of these partitions. */
  finish(partitions: readonly (number | undefined)[] = [undefined]): void {
    this.#isFinishing = true;
    const again = async (): Promise<void> => {
      for (const partition of partitions) {
        while ((await this.write(partition)) !== undefined) await this.#process.pause(100);
      }
      this.#hasFinished = true;
    };
    void again();
  }
}
