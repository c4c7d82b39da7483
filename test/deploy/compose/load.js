// A client on this machine that writes continuously while nodes are killed, and the check that every
// acknowledged record exists exactly once at the offset in its receipt.
import { Buffer } from 'node:buffer';
import { performance } from 'node:perf_hooks';
import { clearInterval, setInterval } from 'node:timers';
import { Consumer, Producer } from '@tidemark/client';

const TICK_MS = 20;

export class Load {
  #producer;
  #timer;
  #topic;
  #sent = 0;
  #lastAckMs = performance.now();
  /** `partition:offset` of each acknowledged record by value. */
  acknowledged = new Map();
  errors = [];
  longestPauseMs = 0;
  #longestPartitionPauseMs = 0;
  #lastByPartition = new Map();
  /** The longest time from a send to its acknowledgement. */
  slowestMs = 0;

  constructor(brokers, topic, perSecond, config = {}) {
    this.#topic = topic;
    this.#producer = new Producer({ brokers, config });
    const begunMs = performance.now();
    // Use the clock instead of counting ticks, because ticks are late on a busy machine.
    this.#timer = setInterval(() => {
      const due = Math.floor(((performance.now() - begunMs) * perSecond) / 1_000);
      while (this.#sent < due) this.#send();
    }, TICK_MS);
  }

  get sent() {
    return this.#sent;
  }

  get open() {
    return this.#sent - this.acknowledged.size - this.errors.length;
  }

  /** The longest time without an acknowledgement since the previous call. */
  takePauseMs() {
    const now = performance.now();
    const longest = Math.max(this.longestPauseMs, now - this.#lastAckMs);
    this.longestPauseMs = 0;
    this.#lastAckMs = now;
    return longest;
  }

  /** The longest time without an acknowledgement for a single partition, since the previous call. */
  takePartitionPauseMs() {
    const longest = this.#longestPartitionPauseMs;
    this.#longestPartitionPauseMs = 0;
    return longest;
  }

  #send() {
    const value = `record ${this.#sent++}`;
    const sentMs = performance.now();
    this.#producer.send({ topic: this.#topic, key: value, value }, (error, receipt) => {
      if (error !== undefined) {
        this.errors.push(error);
        return;
      }
      const now = performance.now();
      this.longestPauseMs = Math.max(this.longestPauseMs, now - this.#lastAckMs);
      this.#lastAckMs = now;
      this.slowestMs = Math.max(this.slowestMs, now - sentMs);
      const last = this.#lastByPartition.get(receipt.partition) ?? now;
      this.#lastByPartition.set(receipt.partition, now);
      this.#longestPartitionPauseMs = Math.max(this.#longestPartitionPauseMs, now - last);
      this.acknowledged.set(value, `${receipt.partition}:${receipt.offset}`);
    });
  }

  /** Stops sending and waits until all records are settled. */
  async stop() {
    clearInterval(this.#timer);
    await this.#producer.close();
  }
}

/** Reads the whole topic. Returns the values by `partition:offset`. */
export async function readAll(brokers, topic, partitions, config = {}) {
  const consumer = new Consumer({ brokers, config });
  try {
    const places = Array.from({ length: partitions }, (_, partition) => ({ topic, partition }));
    const ends = await consumer.endOffsets(places);
    let left = ends.reduce((sum, { offset }) => sum + offset, 0);
    const read = new Map();
    consumer.assign(places.map((place) => ({ ...place, position: 'start' })));
    if (left === 0) return read;
    for await (const record of consumer.records()) {
      // The topic may still be written to.
      if (record.offset >= ends.find(({ partition }) => partition === record.partition).offset) continue;
      read.set(`${record.partition}:${record.offset}`, Buffer.from(record.valueBytes).toString('utf8'));
      if (--left === 0) break;
    }
    return read;
  } finally {
    await consumer.close();
  }
}

/** Throws unless each acknowledged record is at the offset in its receipt and no record exists twice. */
export function requireKept(acknowledged, read) {
  const lost = [...acknowledged].filter(([value, place]) => read.get(place) !== value);
  if (lost.length > 0) {
    const [value, place] = lost[0];
    throw new Error(
      `${lost.length} acknowledged records are lost, the first is "${value}" at ${place}, which has "${read.get(place)}"`,
    );
  }
  const written = [...read.values()].filter((value) => value.startsWith('record '));
  const twice = written.length - new Set(written).size;
  if (twice > 0) throw new Error(`${twice} records exist twice`);
}
