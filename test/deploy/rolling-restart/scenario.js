// `make suite NAME=rolling-restart`: restarts three real servers one after another with SIGTERM, while a
// producer with default settings and a consumer are running. Prints client errors (there should be none), the
// longest time without an acknowledgement, and the duration of each restart. At the end every acknowledged
// record must exist exactly once.
import { performance } from 'node:perf_hooks';
import { Consumer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { defineScenario, option } from '@tidemark/harness';
import { cliOf, LocalCluster } from '@tidemark/launcher';
import { Load, readAll, requireKept } from '../compose/load.js';
import { pause, REPOSITORY, say, step, until } from '../compose/steps.js';

const TOPIC = 'orders';
const PARTITIONS = 12;
const NODES = 3;
const QUIET_MS = 5_000;

const seconds = (ms) => `${(ms / 1_000).toFixed(2)} s`;

/** Reads continuously, and measures the longest time without a record. */
class Reader {
  #consumer;
  #lastMs = performance.now();
  #longestMs = 0;
  read = 0;
  errors = [];
  done;

  constructor(brokers) {
    this.#consumer = new Consumer({ brokers });
    this.#consumer.assign(
      Array.from({ length: PARTITIONS }, (_, partition) => ({ topic: TOPIC, partition, position: 'start' })),
    );
    this.done = this.#run();
  }

  takePauseMs() {
    const now = performance.now();
    const longest = Math.max(this.#longestMs, now - this.#lastMs);
    this.#longestMs = 0;
    this.#lastMs = now;
    return longest;
  }

  async #run() {
    try {
      for await (const record of this.#consumer.records()) {
        if (record === undefined) continue;
        const now = performance.now();
        this.#longestMs = Math.max(this.#longestMs, now - this.#lastMs);
        this.#lastMs = now;
        this.read++;
      }
    } catch (error) {
      this.errors.push(error);
    }
  }

  async close() {
    await this.#consumer.close();
    await this.done;
  }
}

export const scenario = defineScenario({
  summary: 'Restart three servers one by one under load',
  options: {
    rate: option.positive('records per second').default(5_000),
    rounds: option.positive('restarts of each node').default(1),
  },
  run,
});

async function run(values, { signal: stop, defer }) {
  const { nodes } = await LocalCluster.create({
    command: [cliOf(REPOSITORY)],
    nodes: NODES,
    settings: { 'logging.level': 'error' },
  });
  const pauses = [];
  await step(
    `start ${NODES} servers, create a topic with ${PARTITIONS} partitions`,
    60_000,
    stop,
    async () => {
      await Promise.all(nodes.map((node) => node.start()));
    },
  );
  const brokers = nodes.map(({ address }) => address);
  const admin = new Admin({ brokers });
  await admin.topics.createMany([{ name: TOPIC, partitions: PARTITIONS, replicationFactor: NODES }]);
  const inSync = () =>
    admin.topics
      .describeMany([TOPIC])
      .then(([topic]) => topic.partitions.every(({ inSyncReplicas }) => inSyncReplicas.length === NODES));
  const load = new Load(brokers, TOPIC, values.rate);
  const reader = new Reader(brokers);
  defer(() => {
    if (pauses.length === 0) return;
    const worst = (of) => seconds(Math.max(...pauses.map((each) => each[of])));
    say(
      `${pauses.length} restarts at ${values.rate} records per second; client errors: ${load.errors.length + reader.errors.length}; longest pause: producer ${worst('producer')}, of one partition ${worst('partition')}, consumer ${worst('consumer')}`,
    );
  });
  await step(
    `run ${QUIET_MS / 1_000} s without restarts, ${values.rate} records per second`,
    60_000,
    stop,
    async (signal) => {
      await until('1,000 acknowledged', signal, () => load.acknowledged.size >= 1_000);
      load.takePauseMs();
      reader.takePauseMs();
      const before = load.acknowledged.size;
      await pause(QUIET_MS, signal);
      const rate = (load.acknowledged.size - before) / (QUIET_MS / 1_000);
      load.takePartitionPauseMs();
      load.slowestMs = 0;
      return `${Math.round(rate)} acknowledged per second; longest pause: producer ${seconds(load.takePauseMs())}, consumer ${seconds(reader.takePauseMs())}`;
    },
  );
  for (let round = 1; round <= values.rounds; round++) {
    for (const node of nodes) {
      await step(`restart node ${node.id}`, 120_000, stop, async (signal) => {
        load.takePauseMs();
        load.takePartitionPauseMs();
        reader.takePauseMs();
        const begunMs = performance.now();
        const code = await node.stop();
        const endedMs = performance.now();
        if (code !== 0) throw new Error(`node ${node.id} exited with ${code}`);
        await node.start();
        const servesMs = performance.now();
        await until('all replicas in sync', signal, inSync);
        const inSyncMs = performance.now();
        // Include the following seconds, because a returning node may affect the others.
        await pause(2_000, signal);
        const longest = {
          producer: load.takePauseMs(),
          partition: load.takePartitionPauseMs(),
          consumer: reader.takePauseMs(),
        };
        pauses.push(longest);
        return `stopped in ${seconds(endedMs - begunMs)}, ready after ${seconds(servesMs - endedMs)}, in sync after ${seconds(inSyncMs - servesMs)}; longest pause: producer ${seconds(longest.producer)}, of one partition ${seconds(longest.partition)}, consumer ${seconds(longest.consumer)}`;
      });
    }
  }
  await step('stop sending, wait for acknowledgements', 120_000, stop, async () => {
    const { open } = load;
    await load.stop();
    return `${open} records were in flight; slowest acknowledgement ${seconds(load.slowestMs)}`;
  });
  await admin.close();
  await step('check that every acknowledged record exists once', 120_000, stop, async (signal) => {
    requireKept(load.acknowledged, await readAll(brokers, TOPIC, PARTITIONS));
    await until('the consumer has read them all', signal, () => reader.read >= load.acknowledged.size);
    return `${load.acknowledged.size} of ${load.sent} sent, ${reader.read} read`;
  });
  await reader.close();
  const errors = [...load.errors, ...reader.errors];
  if (errors.length > 0) throw new Error(`the clients got ${errors.length} errors, first: ${errors[0]}`);
  return { passed: true };
}
