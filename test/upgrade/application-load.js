// An application with job queues and consumer groups, on a given version of the client library. Each handler
// commits a result together with its job or offset, so that work that is lost or repeated leaves no result or
// two.
import { until } from '../deploy/compose/steps.js';
import { Loops } from './loops.js';

const PAUSE_MS = 200;
const PARTITIONS = 3;
/** Longer than the restart of a node. */
const DELAY = '20s';
const COMMITS_PER_GROUP = 10;
const LAST_RESULT = 'end';
/** A worker reports this when a commit meets a change of leader. It then repeats the commit by itself. */
const WAITS_FOR_LEADER =
  /^(NOT_LEADER_OR_FOLLOWER|NOT_ENOUGH_REPLICAS): the handler has finished, and its result waits/;

export class ApplicationLoad {
  #loops = new Loops();
  errors = this.#loops.errors;
  #library;
  #brokers;
  #admin;
  #client;
  #workers = [];
  /** The data of the acknowledged jobs and records, by queue or topic. */
  #acknowledged = { mails: [], reports: [], visits: [] };
  /** The last acknowledged offset of each group without members. */
  #offsets = new Map();

  constructor(library, brokers) {
    this.#library = library;
    this.#brokers = brokers;
  }

  async start(admin) {
    this.#admin = admin;
    await admin.topics.createMany([
      { name: 'visits', partitions: PARTITIONS },
      { name: 'results', partitions: 1 },
    ]);
    const onError = (error) => WAITS_FOR_LEADER.test(error.message) || this.errors.push(error);
    const client = this.#library.connect(this.#brokers, { onError });
    this.#client = client;
    this.#write('mails', (id, count) =>
      client.queue('mails').add(id, count % 2 === 0 ? { id } : { delay: DELAY }),
    );
    // These jobs get their worker only at the end, so the first ones wait through all stages.
    this.#write('reports', (id) => client.queue('reports').add(id));
    this.#write('visits', (id) => client.topic('visits').send(id, { key: id }));
    this.#loops.repeat(PAUSE_MS, (count) => this.#commit(count));
    await this.replaceWorkers();
  }

  /** New workers know only what the cluster has stored about the progress of the old ones. */
  async replaceWorkers() {
    await Promise.all(this.#workers.map((worker) => worker.close()));
    this.#workers = [
      this.#client.queue('mails').process(this.#handle, { concurrency: 10 }),
      this.#client.topic('visits').process('statistics', this.#handle),
    ];
  }

  /** Stops writing, and throws unless all acknowledged work has exactly one result. Returns a summary. */
  async finish(signal) {
    await this.#loops.stop();
    this.#workers.push(this.#client.queue('reports').process(this.#handle, { concurrency: 100 }));
    for (const queue of ['mails', 'reports'])
      await until(`all jobs of ${queue} have ended`, signal, () => this.#isEmpty(queue));
    await until('the group has committed all visits', signal, async () => {
      const offsets = await this.#admin.groups.listOffsets('statistics');
      return offsets.reduce((sum, { offset }) => sum + offset, 0) >= this.#acknowledged.visits.length;
    });
    await Promise.all(this.#workers.map((worker) => worker.close()));
    await this.#client.topic('results').send(LAST_RESULT);
    await this.#client.close();
    await this.#checkResults();
    await this.#checkOffsets();
    const { mails, reports, visits } = this.#acknowledged;
    const work = `${mails.length + reports.length} jobs and ${visits.length} records took effect once`;
    return `${work}, ${this.#offsets.size} idle groups have their offsets`;
  }

  #handle = ({ data, transaction }) => this.#client.topic('results').send(data, { transaction });

  #write(name, write) {
    this.#loops.repeat(PAUSE_MS, async (count) => {
      const id = `${name}-${count}`;
      await write(id, count);
      this.#acknowledged[name].push(id);
    });
  }

  /** Each group commits a few times and never again, so that no later commit hides the loss of one. */
  async #commit(offset) {
    const group = `idle-${Math.floor(offset / COMMITS_PER_GROUP)}`;
    const [{ error }] = await this.#admin.groups.alterOffsets(group, [
      { topic: 'visits', partition: 0, offset },
    ]);
    if (error !== undefined) throw error;
    this.#offsets.set(group, offset);
  }

  async #isEmpty(queue) {
    const { waiting, delayed, active, retrying } = await this.#client.queue(queue).counts();
    return waiting + delayed + active + retrying === 0;
  }

  async #checkResults() {
    const { Consumer, stringDeserializer } = this.#library;
    const consumer = new Consumer({
      brokers: this.#brokers,
      config: { 'isolation.level': 'read_committed' },
      valueDeserializer: stringDeserializer,
    });
    consumer.assign([{ topic: 'results', partition: 0, position: 'start' }]);
    const missing = new Set(Object.values(this.#acknowledged).flat());
    const surplus = [];
    for await (const { value } of consumer) {
      const id = JSON.parse(value);
      if (id === LAST_RESULT) break;
      if (!missing.delete(id)) surplus.push(id);
    }
    await consumer.close();
    if (missing.size > 0) throw new Error(`${missing.size} results are missing, first: ${[...missing][0]}`);
    if (surplus.length > 0) throw new Error(`${surplus.length} results are repeated, first: ${surplus[0]}`);
  }

  async #checkOffsets() {
    for (const [group, expected] of this.#offsets) {
      const [committed] = await this.#admin.groups.listOffsets(group);
      if (committed?.offset !== expected)
        throw new Error(`${group} has the offset ${committed?.offset} instead of ${expected}`);
    }
  }
}
