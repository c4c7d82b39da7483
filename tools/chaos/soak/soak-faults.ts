// The faults that only the soak test injects. Each one rejects if it has not had its effect.
import { once } from 'node:events';
import { rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { eventually } from '../../../test/eventually.ts';
import { killable, killed, type Fault } from '../faults.ts';
import { startWorker } from '../worker-process.ts';
import type { Flood } from './flood.ts';
import type { SoakCluster } from './soak-cluster.ts';

const FLOOD_MS = 20_000;
const DAY_SECONDS = 86_400;

const storeOutage = (name: string, begin: () => unknown, end: () => unknown): Fault => ({
  name,
  promise: 'progress',
  run: async ({ longMs }, notify) => {
    await begin();
    notify('the object store');
    await pause(2 * longMs);
    await end();
  },
});

const overload = ({ admin, client }: SoakCluster): Fault => ({
  name: 'overload',
  promise: 'none',
  run: async (_, notify) => {
    const flood: Flood = { client, topic: 'soak-overload', durationMs: FLOOD_MS };
    await admin.topics.create({ name: flood.topic, partitions: 6 });
    notify('all nodes');
    let statuses = '{}';
    const file = new URL('flood.ts', import.meta.url);
    await once(
      startWorker(file, [JSON.stringify(flood)], 'inherit', (line) => (statuses = line)),
      'close',
    );
    notify(`calls by gRPC status: ${statuses}`);
    await admin.topics.delete(flood.topic);
    const { 0: succeeded, ...failed } = JSON.parse(statuses) as Record<string, number>;
    if (succeeded === undefined || Object.keys(failed).length === 0)
      throw new Error('some calls of an overload must succeed, and some must fail');
  },
});

/** A day is longer than every retention time, so a node that believed its clock would delete everything. */
const wrongClock = ({ admin, spared }: SoakCluster, name: string, offsetSeconds: number): Fault => ({
  name,
  promise: 'none',
  run: async ({ longMs }, notify) => {
    const isReported = async (): Promise<boolean> =>
      (await admin.cluster.health()).reasons.some(({ what }) => what === 'clock-offset');
    const link = join(spared.server.directory, 'clock-offset');
    symlinkSync(`${offsetSeconds}`, link);
    notify(`node ${spared.id}`);
    try {
      await eventually('the wrong clock in the health report', isReported);
      await pause(2 * longMs);
    } finally {
      rmSync(link);
    }
    await eventually('a health report without the wrong clock', async () => !(await isReported()));
  },
});

/**
 * Kills a node, and lets the controller replace it with a new broker. Then the node returns and replaces that
 * broker, which is lost for good.
 */
const replaceBroker = ({ admin, cluster, startBroker }: SoakCluster): Fault => ({
  name: 'replace-broker',
  promise: 'progress',
  run: async (context, notify) => {
    const setDelay = (delayMs: string | null): Promise<void> =>
      admin.configs.alter({
        resource: { type: 'broker', name: '' },
        changes: { 'auto.replica.repair.delay.ms': delayMs },
      });
    const replaced = (id: number): Promise<boolean> =>
      eventually(`broker ${id} without replicas`, async () => {
        const topics = await admin.topics.describeMany(await admin.topics.listNames());
        return topics.every(({ partitions }) => partitions.every(({ replicas }) => !replicas.includes(id)));
      });
    const node = killable(context, cluster.nodes[context.draw(cluster.nodes.length)]!);
    await setDelay(`${context.shortMs}`);
    const { id, server } = await startBroker();
    try {
      notify(`node ${node.id} by broker ${id}`);
      await killed(context, node, () => replaced(node.id));
    } finally {
      await server.dispose();
    }
    notify(`broker ${id} by node ${node.id}`);
    await replaced(id);
    await admin.cluster.unregisterBroker(id);
    await setDelay(null);
  },
});

export const soakFaults = (soak: SoakCluster): Fault[] => [
  overload(soak),
  wrongClock(soak, 'clock-ahead', DAY_SECONDS),
  wrongClock(soak, 'clock-behind', -DAY_SECONDS),
  replaceBroker(soak),
  storeOutage(
    'kill-store',
    () => soak.store.kill(),
    () => soak.store.restart(),
  ),
  storeOutage(
    'pause-store',
    () => soak.store.freeze(),
    () => soak.store.resume(),
  ),
];
