import { connect, Producer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { LocalCluster } from '@tidemark/launcher';
import { clusterActivity } from '@tidemark/operations';
import { expect } from 'chai';
import { eventually } from '../../../eventually.ts';
import { CLI, runInProcess } from '../../start-server.ts';
import { ConsoleBrowser } from '../console-browser.ts';
import type { ConsoleTest } from '../console-fixture.ts';
import { testCharts } from './overview-charts.ts';

/** What the charts add after an hour: 360 samples of ten values. */
const FULL_HISTORY_BYTES = 36_000;

export function testOverview(test: ConsoleTest): void {
  test('shows whether the cluster is healthy, with its brokers, disks, throughput and backlog', async ({
    admin,
    brokers,
    own,
    ui,
  }) => {
    // The coordinator of the group has only one of the partitions.
    const topic = 'grid-consumption';
    await admin.topics.create({ name: topic, assignments: [[1], [2], [3]] });
    const producer = own(new Producer({ brokers }));
    await Promise.all(
      Array.from({ length: 300 }, (_, at) => producer.send({ topic, partition: at % 3, value: `${at} kWh` })),
    );
    await admin.groups.alterOffsets(
      'tariff-calculator',
      [0, 1, 2].map((partition) => ({ topic, partition, offset: 40 })),
    );
    await own(connect(brokers)).queue('meter-inspections').add({ meter: 4711 });
    const lag = await totalLag(admin);
    await eventually('a sample with this load', async () => {
      const { series } = clusterActivity(await admin.cluster.describeActivity({ limit: 2 }));
      expect(series.consumerLag.at(-1)).to.equal(lag).and.be.at.least(180);
      return series.waitingJobs.at(-1)! > 0;
    });
    const samples = (await admin.cluster.describeActivity()).brokers.flatMap((each) => each.samples);
    expect(
      samples.some((each) => each.recordsInPerSecond > 0 && Math.max(...each.produceLatencyCounts) > 0),
    ).to.equal(true);

    await ui.open('overview');
    await ui.see('The cluster is healthy');
    await ui.see(/Running moves\s*none/);
    await ui.see(/Latest backup\s*none/);
    await ui.see(`Consumer lag ${lag.toLocaleString('en-US')}`);
    await ui.see(/ of .*iB free/, ui.row('Broker 3'));
    await ui.see('leader', ui.row(`Node ${(await admin.cluster.describeQuorum()).leaderId}`));
    await ui.audit('overview');
  });

  testCharts(test);

  test('loads less than 150 kB, shows first steps in a new cluster, and a start page without permissions', async ({
    own,
  }) => {
    const settings = {
      'authorizer.class.name': 'StandardAuthorizer',
      'allow.everyone.if.no.acl.found': 'true',
    };
    const cluster = await LocalCluster.start({
      command: [CLI],
      nodes: 1,
      listeners: ['CLIENT', 'PEER', 'CONSOLE'],
      settings,
    });
    own({ close: () => cluster.dispose() });
    const ui = own(await ConsoleBrowser.start(cluster.addresses('CONSOLE')[0]!));
    await ui.open('overview');
    const sizes = await ui.page.evaluate<number[]>(
      'performance.getEntries().map((each) => each.transferSize ?? 0)',
    );
    expect(sizes.reduce((sum, size) => sum + size) + FULL_HISTORY_BYTES).to.be.within(
      FULL_HISTORY_BYTES + 20_000,
      150_000,
    );

    await ui.audit('overview-first-steps');
    const command = await ui.page.getByText('tidemark topic create').innerText();
    await runInProcess(command.split(' ').slice(1));
    await ui.open('overview');
    await ui.see('all in sync');

    await own(new Admin({ brokers: cluster.addresses() })).security.createAcls([
      {
        principal: 'User:operator',
        host: '*',
        permission: 'allow',
        operation: 'all',
        resourceType: 'cluster',
        resourceName: 'kafka-cluster',
        patternType: 'literal',
      },
    ]);
    await ui.open('overview');
    await ui.see('Where to start');
    await ui.audit('overview-start');
    expect([...(await ui.page.getByRole('alert').allInnerTexts()), ...ui.problems]).to.deep.equal([]);
  });

  testDeadBroker(test);
}

function testDeadBroker(test: ConsoleTest): void {
  test('shows the cause and the fix when a broker dies, and one dead item breaks no list', async ({
    admin,
    cluster,
    ui,
  }) => {
    const { page } = ui;
    await admin.topics.create({ name: 'depot-scans', assignments: [[3]] });
    await admin.topics.create({ name: 'depot-routes', assignments: [[1, 2, 3]] });
    await admin.topics.create({
      name: 'depot-bills',
      assignments: [[1, 2, 3]],
      configs: { 'min.insync.replicas': '3' },
    });
    await ui.open('overview');
    await ui.see('The cluster is healthy');
    await cluster.node(3).kill();
    try {
      const problems = page.getByRole('region', { name: 'Health' }).getByRole('listitem');
      await ui.see('node 3 does not respond', problems.first());
      await ui.see('start node 3', problems.first());
      await ui.see('without an available leader', problems);
      await ui.see('fenced', ui.row('Broker 3'));
      await ui.see(/iB free/, ui.row('Broker 2'));
      await ui.audit('overview-unhealthy');

      for (const link of await page.getByRole('navigation', { name: 'Main' }).getByRole('link').all()) {
        const name = (await link.getAttribute('href'))!.slice('#/'.length);
        await ui.open(name);
        const failures = page
          .getByRole('alert')
          .filter({ hasText: /That did not work|This page has failed/ });
        expect(await failures.allInnerTexts(), name).to.deep.equal([]);
      }
      await ui.open('topics', { filter: 'depot-' });
      await ui.row('depot-scans').locator('.bad').waitFor();
      await ui
        .row('depot-routes')
        .filter({ hasNot: page.locator('.bad') })
        .waitFor();
      await ui.open('topic', { name: 'depot-bills' });
      await ui.see('Writes with acks=all are refused in 1 of 1 partition');
      await ui.see('2 of 3 replicas are running and in sync, but min.insync.replicas is 3');
      await ui.audit('topic-refused-writes');
      // Only a call that was never sent has this error.
      await ui.open('clients');
      await ui.see('Broker 3 does not respond.');
    } finally {
      await cluster.node(3).start();
    }
    await eventually('a healthy cluster', async () => (await admin.cluster.health()).healthy);
    await ui.open('overview');
    await ui.see('The cluster is healthy');
  });
}

/** Includes the groups of other tests. */
async function totalLag(admin: Admin): Promise<number> {
  const groups = (await admin.groups.list()).groups.filter(({ type }) => type !== 'share');
  const offsets = (await Promise.all(groups.map(({ groupId }) => admin.groups.listOffsets(groupId))))
    .flat()
    .filter(({ offset }) => offset >= 0);
  const counts = await admin.topics.countRecords(
    offsets.map(({ topic, partition, offset }) => ({ topic, partition, fromOffset: offset })),
  );
  return counts.reduce((sum, { count }) => sum + count, 0);
}
