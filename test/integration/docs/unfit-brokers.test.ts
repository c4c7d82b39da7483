// Follows "Add a broker" in maintenance.md, and unfit-brokers.md, with real processes.
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Admin } from '@tidemark/client/admin';
import { adminService } from '@tidemark/grpc';
import { ServerProcess } from '@tidemark/launcher';
import { eventually } from '../../eventually.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';
import { processOptions, runInProcess } from '../start-server.ts';
import { examplesIn } from './markdown-examples.ts';

/** The arguments of each `tidemark` command in the shell examples of a page. */
function commandsOf(page: string): readonly (readonly string[])[] {
  const markdown = readFileSync(new URL(`../../../docs/operations/${page}`, import.meta.url), 'utf8');
  return examplesIn(page, markdown)
    .flatMap(({ code }) => code.replaceAll('\\\n', '').split('\n'))
    .filter((line) => line.startsWith('tidemark '))
    .map((line) => line.replace(/#.*/, '').trim().split(/\s+/).slice(1));
}

describe('adding a broker, first with a mistake @extended', () => {
  const settings = { ...ONLY_KILLS_FAIL_OVER, 'log.retention.hours': '8760' };
  const [diff, set, unset] = commandsOf('unfit-brokers.md');
  let cluster: Cluster;
  let admin: Admin;
  let added: ServerProcess;

  const output = async (args: readonly string[]): Promise<string> => {
    const { stdout, stderr } = await cluster.cli(args);
    return `${stdout} ${stderr}`.replaceAll(/\s+/g, ' ');
  };
  const stateIs = (state: string) =>
    eventually(
      `broker 4 is ${state}`,
      async () => (await output(['broker', 'list'])).includes(` 4 ${state} `) || undefined,
    );
  const retention = async (): Promise<string> =>
    (await admin.configs.describe({ type: 'topic', name: 'orders' }, ['retention.ms'])).entries[0]!.value;

  /** Starts broker 4 with the guide's command, and with a copy of the configuration that has `more`. */
  async function start(more: Readonly<Record<string, string>>): Promise<void> {
    const file = { 'cluster.id': 'test-cluster', 'controller.quorum.voters': cluster.voters, ...more };
    const lines = Object.entries(file).map(([name, value]) => `${name}=${value}`);
    await writeFile(join(cluster.node(1).server.directory, 'broker.properties'), lines.join('\n'));
    await added.restart();
  }

  before(async () => {
    cluster = await Cluster.start({ nodes: 1, settings });
    admin = cluster.admin();
    await admin.topics.create({ name: 'orders', partitions: 2 });
    const { directory } = cluster.node(1).server;
    const args = commandsOf('maintenance.md')
      .find(([command]) => command === 'server')!
      .slice(1)
      .map((each) => each.replace('broker.properties', join(directory, '$&')));
    const listeners = 'CLIENT://127.0.0.1:0,PEER://127.0.0.1:0';
    added = new ServerProcess(join(directory, 'added'), {
      ...processOptions({}),
      args,
      settings: { listeners },
    });
    await start(ONLY_KILLS_FAIL_OVER);
  });

  after(async () => {
    await added.dispose();
    await cluster.dispose();
  });

  it('names the mistake, refuses moves until it is overruled, keeps the records, and ends with its correction', async () => {
    await stateIs('unfit');
    const health = await output(['cluster', 'health']);
    expect(health).to.contain('broker 4 is unfit, because it differs from broker 1 in log.retention.ms.');
    expect(health).not.to.contain('settings that must agree');
    expect(await output(diff!)).to.contain('log.retention.ms 1 31536000000 log.retention.ms 4 604800000');

    await output(set!);
    await stateIs('up');
    await output(unset!);
    await stateIs('unfit');

    const move = ['partition', 'move', 'orders:0', '--to', '4,1', '-y'];
    expect(await output(move))
      .to.contain('broker 4 is unfit')
      .and.to.contain('--allow-unfit');
    const [refused] = await admin.cluster.reassignPartitions([
      { topic: 'orders', partition: 0, brokerIds: [4] },
    ]);
    expect(refused!.error).to.include({ error: 'INVALID_REPLICA_ASSIGNMENT' });
    expect(await output([...move, '--allow-unfit'])).to.contain('moved 1 of 1');
    await admin.cluster.electLeaders('preferred', [{ topic: 'orders', partition: 0 }]);
    expect((await admin.topics.describe('orders')).partitions[0]).to.include({ leaderId: 1 });
    expect(await output(['cluster', 'health'])).to.contain(
      'the value of broker 1 applies instead of that of broker 4',
    );
    expect(await retention()).to.equal('31536000000');

    await added.stop();
    await start(settings);
    await stateIs('up');
    expect(await output(['cluster', 'health'])).not.to.match(/unfit|disagree/);
  });
});

describe('a new broker that lacks the authorizer @extended', () => {
  let cluster: Cluster;

  before(async () => {
    const acls = { 'authorizer.class.name': 'StandardAuthorizer', 'allow.everyone.if.no.acl.found': 'true' };
    cluster = await Cluster.start({
      nodes: [
        { id: 1, settings: acls },
        { id: 2, roles: 'broker', joinsLater: true },
      ],
      settings: ONLY_KILLS_FAIL_OVER,
    });
  });

  after(() => cluster.dispose());

  it('enforces the ACLs all the same, and logs that it is unfit', async () => {
    const [first, added] = [cluster.node(1), cluster.node(2)];
    const through = (node: typeof first, args: string) =>
      runInProcess([...args.split(' '), '--brokers', node.address]);
    await through(first, 'topic create secret');
    expect(await through(first, 'acl add --allow User:owner --topic secret --operation all')).to.include({
      code: 0,
    });
    await added.start();
    const { results } = await added.call(adminService.DeleteTopics, { topics: [{ name: 'secret' }] });
    expect(results[0]!.error?.message).to.contain('may not');
    await eventually('a warning', () =>
      added.server.log.find(({ msg }) => msg.startsWith('a broker is unfit')),
    );
  });
});
