// Writes numbered records at a steady rate, remembers what the producer reported for each, and compares that
// with the log.
import { performance } from 'node:perf_hooks';
import { clearInterval, setInterval } from 'node:timers';
import { Consumer, Producer, stringDeserializer } from '@tidemark/client';
import { until } from './cluster.js';

export const RECORDS_PER_SECOND = 100;

export class Writer {
  topic;
  combination;
  /**
   * By the number of the record: `acknowledged`, `refused`, `unknown`, or undefined while the producer still
   * tries.
   */
  outcomes = [];
  #brokers;
  #producer;
  #timer;
  #lastAcknowledgedMs;
  #longestPauseMs = 0;

  /** The producer gives up on a record after `timeoutMs`. */
  constructor(brokers, topic, combination, timeoutMs) {
    this.topic = topic;
    this.combination = combination;
    this.#brokers = brokers;
    const timeouts = { 'delivery.timeout.ms': timeoutMs, 'request.timeout.ms': timeoutMs };
    this.#producer = new Producer({
      brokers,
      config: { acks: combination.acks, 'linger.ms': 0, ...timeouts },
    });
    const startedMs = performance.now();
    this.#timer = setInterval(() => {
      const due = ((performance.now() - startedMs) / 1_000) * RECORDS_PER_SECOND;
      while (this.outcomes.length < due) this.#send();
    }, 1_000 / RECORDS_PER_SECOND);
  }

  /** Resolves when a record that is sent from now on has one of these outcomes. */
  untilNext(...outcomes) {
    const from = this.outcomes.length;
    return until(`a record of ${this.topic} is ${outcomes.join(' or ')}`, () =>
      this.outcomes.slice(from).some((outcome) => outcomes.includes(outcome)),
    );
  }

  /** Leaves the start of the producer out of the longest pause. */
  forgetPauses() {
    this.#longestPauseMs = 0;
  }

  /** Counts the records that were sent so far. Call it when the cluster has recovered. */
  async count() {
    const { length } = this.outcomes;
    const pauseMs = this.#longestPauseMs;
    await until(
      `all records of ${this.topic} have an outcome`,
      () => !this.outcomes.slice(0, length).includes(undefined),
    );
    const copies = await this.#readBack();
    const count = (outcome, hasCopies = () => true) =>
      this.outcomes
        .slice(0, length)
        .filter((each, number) => each === outcome && hasCopies(copies.get(number) ?? 0)).length;
    return {
      pauseMs,
      acknowledged: count('acknowledged'),
      refused: count('refused'),
      unknown: count('unknown'),
      lost: count('acknowledged', (found) => found === 0),
      refusedButStored: count('refused', (found) => found > 0),
      duplicated: [...copies.values()].filter((found) => found > 1).length,
    };
  }

  async close() {
    clearInterval(this.#timer);
    await this.#producer.close({ timeoutMs: 0 });
  }

  #send() {
    const number = this.outcomes.push(undefined) - 1;
    this.#producer.send({ topic: this.topic, value: `${number}` }, (error) => {
      if (error !== undefined) {
        this.outcomes[number] = error.error === 'NOT_ENOUGH_REPLICAS' ? 'refused' : 'unknown';
        return;
      }
      this.outcomes[number] = 'acknowledged';
      const nowMs = performance.now();
      this.#longestPauseMs = Math.max(this.#longestPauseMs, nowMs - (this.#lastAcknowledgedMs ?? nowMs));
      this.#lastAcknowledgedMs = nowMs;
    });
  }

  /**
   * Returns how often the log has each number. It reads up to a record that is sent after this call, so that
   * a record that is only not committed yet does not count as lost.
   */
  async #readBack() {
    const end = this.outcomes.length;
    const copies = new Map();
    const consumer = new Consumer({ brokers: this.#brokers, valueDeserializer: stringDeserializer });
    try {
      consumer.assign([{ topic: this.topic, partition: 0, position: 'start' }]);
      for await (const { value } of consumer.records({ signal: AbortSignal.timeout(120_000) })) {
        const number = Number(value);
        if (number >= end) return copies;
        copies.set(number, (copies.get(number) ?? 0) + 1);
      }
      throw new Error(`${this.topic} could not be read to its end`);
    } finally {
      await consumer.close();
    }
  }
}
