// `make suite NAME=libraries`: measures how long the libraries for Python and Go pause for a rebalance and
// for a frozen broker, on three brokers with default settings. The limits are in real time, so the machine
// must be otherwise idle. test/integration/libraries has the checks that hold at any speed.
import { setTimeout as sleep } from 'node:timers/promises';
import { defineScenario, print, Skipped } from '@tidemark/harness';
import { eventually } from '../eventually.ts';
import { Cluster, figures, type ClusterNode } from '../integration/cluster.ts';
import { buildDrivers, THIN_LIBRARIES, type Library } from './libraries.ts';
import type { LibraryClient } from './library-client.ts';
import { hasClientTools } from './toolchains.ts';

const MAX_SEND_MS = 5000;
const MAX_REBALANCE_MS = 3000;
const HANDLER_MS = 100;
const ROUND_MS = 12_000;
const SEND_INTERVAL_MS = 200;
const PARTITIONS = 6;

export const scenario = defineScenario({
  summary: 'Pauses of the libraries for Python and Go (needs `make client-tools`)',
  options: {},
  async run(_, { folder, signal, defer }) {
    if (!(await hasClientTools())) throw new Skipped('run `make client-tools` first');
    const connect = await buildDrivers(folder);
    const cluster = await Cluster.start({ nodes: [{ id: 1 }, { id: 2 }, { id: 3 }] });
    defer(() => cluster.dispose());
    await cluster.admin().topics.createMany(THIN_LIBRARIES.map((name) => ({ name, partitions: PARTITIONS })));
    async function open(library: Library): Promise<LibraryClient> {
      const client = connect(library, { brokers: cluster.addresses().join() });
      defer(() => client.kill());
      await client.send(library, 0);
      return client;
    }

    const rebalancesMs: number[] = [];
    for (const library of THIN_LIBRARIES)
      rebalancesMs.push(...(await rebalance(library, await open(library), await open(library))));
    const clients = await Promise.all(THIN_LIBRARIES.map(open));
    const sendsMs: number[] = [];
    for (const node of cluster.nodes) {
      sendsMs.push(...(await sendWhileFrozen(node, clients, signal)));
      await eventually(
        'a healthy cluster',
        async () => (await cluster.cli(['cluster', 'health'])).code === 0,
      );
    }
    const [sendMs, rebalanceMs] = [Math.max(...sendsMs), Math.max(...rebalancesMs)];
    return {
      passed: sendMs <= MAX_SEND_MS && rebalanceMs <= MAX_REBALANCE_MS,
      detail: `slowest send ${sendMs} ms (limit: ${MAX_SEND_MS}), slowest rebalance ${rebalanceMs} ms (limit: ${MAX_REBALANCE_MS})`,
    };
  },
});

async function timeMs(work: Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work;
  return Math.round(performance.now() - beganMs);
}

/**
 * Returns the times until the second member works on its partitions: after its join, and after the first has
 * left.
 */
async function rebalance(topic: Library, first: LibraryClient, second: LibraryClient): Promise<number[]> {
  await first.produce(
    topic,
    Array.from({ length: 20_000 }, (_, data) => ({ key: `${data}`, data })),
  );
  let handled = 0;
  // A fast start makes the broker send far ahead, which is the worst case for a rebalance.
  first.process(topic, topic, () => (++handled > 3000 ? sleep(HANDLER_MS) : undefined));
  await first.until(() => handled > 3050);
  const partitions = new Set<number>();
  second.process(topic, topic, ({ partition }) => {
    partitions.add(partition);
    return sleep(HANDLER_MS);
  });
  const joinMs = await timeMs(second.until(() => partitions.size >= PARTITIONS / 2));
  const leaveMs = await timeMs(
    Promise.all([first.close(), second.until(() => partitions.size === PARTITIONS)]),
  );
  await second.close();
  print(`${topic}: a rebalance takes ${joinMs} ms after a join, and ${leaveMs} ms after a member has left`);
  return [joinMs, leaveMs];
}

/** Returns the durations of all single sends, and of all records of producers. */
async function sendWhileFrozen(
  { id, server }: ClusterNode,
  clients: readonly LibraryClient[],
  signal: AbortSignal,
): Promise<number[]> {
  async function measure(what: string, send: (key: string) => Promise<unknown>): Promise<number[]> {
    const durationsMs = await Promise.all(
      Array.from({ length: ROUND_MS / SEND_INTERVAL_MS }, async (_, at) => {
        await sleep(at * SEND_INTERVAL_MS);
        return timeMs(send(`${at}`));
      }),
    );
    print(figures(`node ${id} is frozen, ${what}`, durationsMs));
    return durationsMs;
  }
  const loads = THIN_LIBRARIES.flatMap((library, at) => [
    measure(`${library} send`, (key) => clients[at]!.send(library, 0, { key })),
    measure(`${library} producer`, async (key) => {
      const [failure] = await clients[at]!.produce(library, [{ key, data: 0 }]);
      if (failure !== undefined) throw new Error(failure.message);
    }),
  ]);
  try {
    const [durationsMs] = await Promise.all([
      Promise.all(loads),
      sleep(2000, undefined, { signal }).then(() => server.freeze()),
    ]);
    return durationsMs.flat();
  } finally {
    server.resume();
  }
}
