// The application `shop` of the page, with only the permissions that `tidemark app create` has given it. It
// writes orders, turns each one into a job in a transaction, and works on the jobs. It keeps its first
// addresses.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { connect, stringDeserializer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { Load, readAll, requireKept } from '../compose/load.js';
import { until } from '../compose/steps.js';

const PER_SECOND = 20;

export class Application {
  #brokers;
  #load;
  #client;
  /** The IDs of the jobs of each order. A job may be delivered again, but an order must have only one. */
  #jobs = new Map();
  #lastError = 'none';
  config;

  /** Connects as the output of `app create` says. `folder` has ca.pem. */
  constructor(printed, folder) {
    const brokers = /connect\('(.+?)'/.exec(printed)[1].split(',');
    const config = Object.fromEntries(
      [...printed.matchAll(/'([\w.]+)': '(.+)'/g)].map((match) => match.slice(1)),
    );
    config['ssl.truststore.location'] = join(folder, config['ssl.truststore.location']);
    this.#brokers = brokers;
    this.config = config;
    this.#load = new Load(brokers, 'orders', PER_SECOND, config);
    this.#client = connect(brokers, { config, onError: (error) => (this.#lastError = error.message) });
    const mails = this.#client.queue('mails');
    this.#client
      .topic('orders', { deserializer: stringDeserializer })
      .process('shop', ({ data, transaction }) => mails.add(data, { transaction }));
    mails.process(({ data, id }) => {
      this.#jobs.set(data, (this.#jobs.get(data) ?? new Set()).add(id));
    });
  }

  /** Waits until the orders of the next second have been processed, and describes the slowest write. */
  async awaitProgress(signal) {
    await this.#awaitJobs(this.#load.sent + PER_SECOND, signal);
    assert.deepEqual(this.#load.errors, []);
    const { slowestMs } = this.#load;
    this.#load.slowestMs = 0;
    return `the slowest write took ${Math.round(slowestMs)} ms`;
  }

  #awaitJobs(count, signal) {
    return until('all orders are processed', signal, () => {
      for (let order = 0; order < count; order++) {
        assert.ok(
          this.#jobs.has(`record ${order}`),
          `order ${order} is missing; last error: ${this.#lastError}`,
        );
      }
      return true;
    });
  }

  async audit(signal) {
    await this.#load.stop();
    const { acknowledged, sent } = this.#load;
    assert.equal(acknowledged.size, sent);
    const admin = new Admin({ brokers: this.#brokers, config: this.config });
    const { partitions } = await admin.topics.describe('orders').finally(() => admin.close());
    requireKept(acknowledged, await readAll(this.#brokers, 'orders', partitions.length, this.config));
    await this.#awaitJobs(sent, signal);
    assert.deepEqual(
      [...this.#jobs].filter(([, ids]) => ids.size > 1),
      [],
    );
    return `${sent} orders are stored once, and have one job each`;
  }

  /** `partition:offset` of each acknowledged order by its value. */
  get acknowledged() {
    return this.#load.acknowledged;
  }

  async close() {
    await Promise.all([this.#load.stop(), this.#client.close()]);
  }
}
