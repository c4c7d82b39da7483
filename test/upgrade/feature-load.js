// Keeps every internal topic and the cleaner busy during the upgrade test, through a given version of the
// client library: transactions that commit and abort, a consumer group, a share group, scheduled records, and
// tombstones in a compacted topic.
import { pause, until } from '../deploy/compose/steps.js';
import { Loops } from './loops.js';

const PAUSE_MS = 50;
const KEYS = 20;
const QUICK_CLEANING = {
  'cleanup.policy': 'compact',
  'segment.ms': '1000',
  'delete.retention.ms': '2000',
  'min.cleanable.dirty.ratio': '0.01',
};

export class FeatureLoad {
  #loops = new Loops();
  errors = this.#loops.errors;
  #library;
  #brokers;
  #readers = [];
  #clients = [];
  /** Values by topic. */
  #acknowledged = { payments: new Set(), jobs: new Set() };
  #received = { payments: new Set(), jobs: new Set() };
  /** The last acknowledged value of each key that was not deleted. */
  #state = new Map();

  constructor(library, brokers) {
    this.#library = library;
    this.#brokers = brokers;
  }

  async start(admin) {
    await admin.topics.createMany([
      { name: 'payments', partitions: 3 },
      { name: 'jobs', partitions: 3 },
      { name: 'state', partitions: 1, configs: QUICK_CLEANING },
    ]);
    const { Consumer, Producer, ShareConsumer, stringDeserializer } = this.#library;
    const brokers = this.#brokers;
    const reading = { brokers, valueDeserializer: stringDeserializer };
    const group = new Consumer({
      ...reading,
      groupId: 'billing',
      config: { 'isolation.level': 'read_committed', 'auto.offset.reset': 'earliest' },
    });
    group.subscribe(['payments']);
    const queue = new ShareConsumer({ ...reading, groupId: 'workers', topics: ['jobs'] });
    const producer = new Producer({ brokers });
    const transactional = new Producer({ brokers, config: { 'transactional.id': 'payments' } });
    this.#clients = [group, queue, producer, transactional];
    this.#readers = [
      this.#loops.watch(this.#read(group)),
      this.#loops.watch(queue.run(({ record }) => void this.#received.jobs.add(record.value))),
    ];
    await this.#awaitAllPartitions(producer);
    this.#loops.repeat(PAUSE_MS, (count) => this.#pay(transactional, count));
    this.#loops.repeat(PAUSE_MS, (count) => this.#schedule(producer, count));
    this.#loops.repeat(PAUSE_MS, (count) => this.#update(producer, count));
  }

  /** Stops writing, and throws unless exactly the acknowledged records arrive. Returns a summary. */
  async finish(signal) {
    await this.#loops.stop();
    for (const [topic, values] of Object.entries(this.#acknowledged)) {
      await until(`all ${values.size} records of ${topic} are received`, signal, () =>
        [...values].every((value) => this.#received[topic].has(value)),
      );
    }
    const aborted = [...this.#received.payments].filter((value) => !this.#acknowledged.payments.has(value));
    if (aborted.length > 0) throw new Error(`records of aborted transactions were read: ${aborted}`);
    await this.#checkState();
    await Promise.all(this.#clients.map((client) => client.close()));
    await Promise.all(this.#readers);
    const { payments, jobs } = this.#acknowledged;
    return `${payments.size} committed records, ${jobs.size} scheduled jobs, ${this.#state.size} keys`;
  }

  /** A new share group starts at the end of each partition, when it first reads it. */
  async #awaitAllPartitions(producer) {
    for (let partition = 0; partition < 3; partition++) {
      const value = `start ${partition}`;
      while (!this.#received.jobs.has(value) && this.errors.length === 0) {
        await producer.send({ topic: 'jobs', partition, value });
        await pause(PAUSE_MS);
      }
    }
  }

  async #read(consumer) {
    for await (const { value } of consumer) this.#received.payments.add(value);
  }

  async #pay(producer, count) {
    const values = [0, 1, 2].map((partition) => `payment ${count}.${partition}`);
    const abort = new Error('aborted on purpose');
    try {
      await producer.transaction(async (tx) => {
        await Promise.all(values.map((value, partition) => tx.send({ topic: 'payments', partition, value })));
        if (count % 4 === 3) throw abort;
      });
      for (const value of values) this.#acknowledged.payments.add(value);
    } catch (error) {
      if (error !== abort) throw error;
    }
  }

  async #schedule(producer, count) {
    const value = `job ${count}`;
    await producer.send({ topic: 'jobs', partition: count % 3, value, delayMs: 2_000 });
    this.#acknowledged.jobs.add(value);
  }

  /** Keys are used for a while, and every second one is then deleted for good. */
  async #update(producer, count) {
    const generation = Math.floor(count / KEYS);
    const key = `key ${generation}`;
    const value = count % KEYS === KEYS - 1 && generation % 2 === 0 ? null : `value ${count}`;
    await producer.send({ topic: 'state', key, value });
    if (value === null) this.#state.delete(key);
    else this.#state.set(key, value);
  }

  async #checkState() {
    const { Consumer, stringDeserializer } = this.#library;
    const consumer = new Consumer({
      brokers: this.#brokers,
      keyDeserializer: stringDeserializer,
      valueDeserializer: stringDeserializer,
    });
    const partition = { topic: 'state', partition: 0 };
    const [end] = await consumer.endOffsets([partition]);
    consumer.assign([{ ...partition, position: 'start' }]);
    const read = new Map();
    for await (const { key, value, offset } of consumer) {
      if (value === null) read.delete(key);
      else read.set(key, value);
      if (offset + 1 === end.offset) break;
    }
    await consumer.close();
    const wrong = [...read.keys(), ...this.#state.keys()].find(
      (key) => read.get(key) !== this.#state.get(key),
    );
    if (wrong !== undefined) throw new Error(`${wrong} is ${read.get(wrong)}, not ${this.#state.get(wrong)}`);
  }
}
