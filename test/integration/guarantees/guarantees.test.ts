// The guarantees of the README, for every kind of client. The clients of a row run at the same time, each
// with its own topics, so they share the row's faults. A kill stands in for a power failure; the simulator
// also drops what was not synced.
import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import type { Admin } from '@tidemark/client/admin';
import { adminService } from '@tidemark/grpc';
import { THIN_LIBRARIES } from '../../clients/libraries.ts';
import { eventually, until } from '../../eventually.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';
import { HTTP_ENABLED } from '../http/http-client.ts';
import { useLibraries } from '../libraries/each-library.ts';
import { nextJob } from '../queues/queue-users.ts';
import type { Defer, Driver } from './driver.ts';
import { grpcDriver } from './grpc-driver.ts';
import { httpDriver } from './http-driver.ts';
import { kafkaDriver } from './kafka-driver.ts';
import { libraryDriver } from './library-driver.ts';
import { nodeDriver } from './node-driver.ts';

interface Scene {
  readonly client: Driver;
  /** It has one partition, with broker 1 as its leader and all others as followers. */
  readonly topic: string;
  readonly admin: Admin;
  readonly cluster: Cluster;
  /** Waits until all clients have come here, and then runs `fault` once. */
  readonly together: (fault: () => unknown) => Promise<unknown>;
}

interface Row {
  /** As in bold in the README. */
  readonly guarantee: string;
  readonly title: string;
  /** The sizes of the clusters on which it runs. The libraries run every row on three brokers. */
  readonly brokers: readonly (1 | 3)[];
  readonly check: (scene: Scene) => Promise<void>;
}

const table: readonly Row[] = [
  {
    guarantee: 'Durability',
    title: 'an acknowledged record survives a kill of all nodes',
    brokers: [3],
    async check(scene) {
      const { client, topic, cluster, together } = scene;
      await Promise.all(['a', 'b'].map(await client.openWriter(topic)));
      await together(async () => {
        await Promise.all(cluster.nodes.map(({ server }) => server.kill()));
        await Promise.all(cluster.nodes.map((node) => node.start()));
      });
      expect(await readAll(scene)).to.deep.equal(['a', 'b']);
    },
  },
  {
    guarantee: 'Durability',
    title: 'below min.insync.replicas, acks=all stores nothing, and acks=1 does not wait',
    brokers: [3],
    async check(scene) {
      const { client, topic, admin, cluster, together } = scene;
      await together(() => Promise.all([2, 3].map((id) => cluster.node(id).server.kill())));
      await eventually(
        'one replica',
        async () => (await admin.topics.describe(topic)).partitions[0]!.inSyncReplicas.length === 1,
      );
      await until(async () => {
        const error = String(await client.tryWrite(topic, 'all', 'all').catch(String));
        expect(error).to.match(/NOT_ENOUGH_REPLICAS|fewer in-sync replicas|DEADLINE_EXCEEDED/);
        return !error.includes('DEADLINE_EXCEEDED');
      });
      await client.tryWrite(topic, 'leader', 'leader');
      await together(() => Promise.all([2, 3].map((id) => cluster.node(id).start())));
      expect(await readAll(scene)).to.deep.equal(['leader']);
    },
  },
  {
    guarantee: 'Order',
    title: 'records are stored once and in order if their leader is lost before it responds',
    brokers: [3],
    async check(scene) {
      const { client, topic, cluster, together } = scene;
      const write = await client.openWriter(topic);
      await write('a');
      await together(() => cluster.node(3).server.freeze());
      let isAcknowledged = false;
      const writes = ['b', 'c', 'd'].map((value) => write(value).then(() => (isAcknowledged = true)));
      await until(async () => {
        const { replicas } = await cluster.node(2).call(adminService.DescribeReplicas, { topics: [topic] });
        return replicas[0]!.logEndOffset > 1;
      });
      await together(() => cluster.node(1).server.kill());
      expect(isAcknowledged, 'acknowledged without an in-sync replica').to.equal(false);
      await together(() => cluster.node(3).server.resume());
      await Promise.all([...writes, write('e')]);
      expect(await readAll(scene)).to.deep.equal(['a', 'b', 'c', 'd', 'e']);
    },
  },
  {
    guarantee: 'Reads',
    title: 'a consumer never sees a record that only the lost leader had',
    brokers: [3],
    async check(scene) {
      const { client, topic, admin, cluster, together } = scene;
      const seen: string[] = [];
      await (
        await client.openWriter(topic)
      )('a');
      await client.follow(topic, seen);
      await until(() => seen.length > 0);
      // After a clean stop, the second of them has all committed records, and may lead again.
      for (const id of [2, 3]) await together(() => cluster.node(id).server.stop());
      await eventually(
        'one replica',
        async () => (await admin.topics.describe(topic)).partitions[0]!.inSyncReplicas.length === 1,
      );
      await client.tryWrite(topic, 'lost', 'leader');
      await together(async () => {
        await cluster.node(1).server.kill();
        await Promise.all([2, 3].map((id) => cluster.node(id).start()));
      });
      expect(await readAll(scene, topic, seen)).to.deep.equal(['a']);
    },
  },
  {
    guarantee: 'Transactions',
    title: 'records and the offset are committed together or not at all',
    brokers: [1, 3],
    async check(scene) {
      const { client, topic, admin } = scene;
      const [debits, credits, closed] = [`${topic}-debits`, `${topic}-credits`, `${topic}-closed`];
      await admin.topics.createMany([
        { name: debits },
        { name: credits },
        { name: closed, configs: { 'cleanup.policy': 'compact' } },
      ]);
      await Promise.all(['a', 'b'].map(await client.openWriter(topic)));
      // A compacted topic refuses the record, because it has no key.
      expect(await client.copyNext(topic, [debits, closed]).catch(String)).to.match(
        /INVALID_RECORD|validation/,
      );
      expect(await admin.groups.listOffsets(topic).then(([first]) => first?.offset ?? 0)).to.equal(0);
      await client.copyNext(topic, [debits, credits]);
      await until(async () => (await admin.groups.listOffsets(topic))[0]?.offset === 1);
      expect(await Promise.all([debits, credits].map((name) => readAll(scene, name)))).to.deep.equal([
        ['a'],
        ['a'],
      ]);
    },
  },
  {
    // queues/guarantees.test.ts has the other guarantees of jobs. Our Kafka worker cannot find other brokers.
    guarantee: 'Jobs',
    title: 'a job is retried until it succeeds or is dead',
    brokers: [1],
    async check({ client: { jobs }, topic: queue, admin }) {
      await admin.queues.create(queue, { attempts: 2, backoff: 0 }, { adopt: true });
      await jobs.add(queue, [{ data: 'flaky' }, { data: 'broken' }]);
      const worker = await jobs.work(queue, 1);
      const runs: string[] = [];
      while (runs.length < 4) {
        const job = await nextJob(worker);
        runs.push(`${job.data} ${job.attempt}`);
        await (runs.at(-1) === 'flaky 2' ? job.complete() : job.fail());
      }
      expect(runs).to.have.members(['flaky 1', 'flaky 2', 'broken 1', 'broken 2']);
      await until(async () => (await admin.queues.listCompletedJobs(queue)).length === 1);
      await until(async () => (await admin.queues.listJobs(queue, 'dead')).length === 1);
      await worker.close();
    },
  },
];

/**
 * Appends a last record, and returns the values before it. `followed` is the list of a reader that already
 * runs.
 */
async function readAll({ client, topic }: Scene, name = topic, followed?: string[]): Promise<string[]> {
  const seen = followed ?? [];
  await (
    await client.openWriter(name)
  )('end');
  if (followed === undefined) await client.follow(name, seen);
  await until(() => seen.at(-1) === 'end');
  return seen.slice(0, -1);
}

function barrier(count: number): Scene['together'] {
  const waiting: ((outcome: Promise<unknown>) => void)[] = [];
  return (fault) =>
    new Promise((resolve) => {
      if (waiting.push(resolve) < count) return;
      const outcome = Promise.resolve().then(fault);
      for (const release of waiting.splice(0)) release(outcome);
    });
}

const SETTINGS = {
  ...ONLY_KILLS_FAIL_OVER,
  ...HTTP_ENABLED,
  'replica.lag.time.max.ms': '600000',
  'group.initial.rebalance.delay.ms': '0',
  'num.partitions': '1',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
};

const SETUPS = [
  { name: 'on one node', size: 1, hasLibraries: false },
  { name: 'on three brokers @extended', size: 3, hasLibraries: false },
  { name: 'with the libraries for Python and Go @extended', size: 3, hasLibraries: true },
] as const;

describe('the guarantees of the README', () => {
  it('each have a row', () => {
    const readme = readFileSync(new URL('../../../README.md', import.meta.url), 'utf8');
    const section = readme.split(/^## /m).find((text) => text.startsWith('Guarantees'))!;
    const listed = [...section.matchAll(/^- (?:\*\*(.+?)\.?\*\*|.*)/gm)].map(([line, name]) => name ?? line);
    expect([...new Set(table.map(({ guarantee }) => guarantee))]).to.have.members(listed);
  });

  for (const { name, size, hasLibraries } of SETUPS) {
    describe(name, () => {
      const connect = hasLibraries ? useLibraries(THIN_LIBRARIES) : undefined;
      const ids = [1, 2, 3].slice(0, size);
      const closers: (() => unknown)[] = [];
      const defer: Defer = (close) => void closers.unshift(close);
      let cluster: Cluster;

      before(async () => {
        // With a controller of its own, a row can stop two brokers.
        const separate = [
          ...ids.map((id) => ({ id, roles: 'broker' as const })),
          { id: 4, roles: 'controller' as const },
        ];
        cluster = await Cluster.start({
          nodes: size === 1 ? [{ id: 1 }] : separate,
          settings: SETTINGS,
          hasKafka: true,
        });
      });
      afterEach(async () => {
        for (const node of cluster.nodes) if (node.server.isRunning) node.server.resume();
        await Promise.all(
          cluster.nodes.filter(({ server }) => !server.isRunning).map((node) => node.start()),
        );
        for (const close of closers.splice(0)) await close();
      });
      // There is no cluster if the tests were skipped.
      after(() => (cluster as Cluster | undefined)?.dispose());

      function openClients(admin: Admin): [kind: string, client: Driver][] {
        const addresses = ids.map((id) => cluster.node(id).address);
        if (connect !== undefined) {
          const brokers = addresses.join();
          return THIN_LIBRARIES.map((library) => [
            library,
            libraryDriver((settings) => connect(library, { brokers, ...settings }), admin),
          ]);
        }
        return Object.entries({
          node: nodeDriver(addresses, defer),
          'grpc-stream': grpcDriver(addresses, defer, 'stream'),
          'grpc-unary': grpcDriver(addresses, defer, 'unary'),
          http: httpDriver(addresses, defer),
          kafka: kafkaDriver(
            ids.map((id) => cluster.node(id).server.listeners.KAFKA!),
            defer,
          ),
        });
      }

      for (const [at, { guarantee, title, brokers, check }] of table.entries()) {
        if (!hasLibraries && !brokers.includes(size)) continue;
        it(`${guarantee}: ${title}`, async () => {
          const admin = cluster.admin([cluster.node(1).address]);
          const clients = openClients(admin);
          const together = barrier(clients.length);
          // kafkajs does not wait until the first coordinator is ready.
          await admin.groups.listOffsets('none');
          const runs = clients.map(async ([kind, client]) => {
            const topic = `${kind}-${at}`;
            await admin.topics.create({ name: topic, assignments: [ids] });
            await check({ client, topic, admin, cluster, together }).catch((cause: unknown) => {
              throw new Error(`${kind}: ${String(cause)}`, { cause });
            });
          });
          await Promise.all(runs);
        });
      }
    });
  }
});
