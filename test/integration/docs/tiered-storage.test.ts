// Runs the commands of docs/operations/tiered-storage.md on a broker whose store is a folder.
import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { Admin } from '@tidemark/client/admin';
import { eventually } from '../../eventually.ts';
import { startServer, type ServerProcess } from '../start-server.ts';
import { ROOT } from './installed-project.ts';

describe('docs/operations/tiered-storage.md @extended', () => {
  let server: ServerProcess;
  let admin: Admin;
  let folder: string;

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'tidemark-tiers-'));
    await mkdir(join(folder, 'store'));
    server = await startServer({
      settings: {
        'remote.log.storage.url': `file://${folder}/store`,
        'remote.log.manager.task.interval.ms': '20',
      },
    });
    admin = new Admin({ brokers: [server.address] });
  });

  after(async () => {
    await admin.close();
    await server.dispose();
    await rm(folder, { recursive: true });
  });

  async function run(command: string, input?: string): Promise<string> {
    const { code, stdout, stderr } = await server.cli(command.replaceAll("'", '').split(' '), input);
    expect(code, stderr).to.equal(0);
    return stdout;
  }

  const prints = (command: string, pattern: RegExp) =>
    eventually(
      `${command} prints ${pattern}`,
      async () => pattern.exec((await server.cli(command.split(' '))).stdout)?.[0],
    );

  async function offsets(): Promise<number[]> {
    const specs = ['start', 'local-start', 'last-uploaded', 'next-upload'] as const;
    const found = await Promise.all(
      specs.map((spec) => admin.topics.listOffsets([{ topic: 'events', partition: 0, spec }])),
    );
    return found.flat().map(({ offset }) => offset);
  }

  it('tiers a topic, shows an outage, and switches tiering off', async () => {
    const page = await readFile(join(ROOT, 'docs/operations/tiered-storage.md'), 'utf8');
    const [create, produce, inspect, consume, pause, disable] = Array.from(
      page.matchAll(/^(?:\$ |seq 1000 \| )?tidemark (.*)$/gm),
      (match) => match[1]!,
    );
    await run(create!);
    await run(produce!, Array.from({ length: 1_000 }, (_, at) => `${at + 1}\n`).join(''));
    await prints(
      inspect!,
      /LOCAL-START +REMOTE-END +REMOTE-SIZE +UPLOAD-LAG\n +0 +1000 +1000 +\S+ KiB +0 B\n/,
    );
    expect(await offsets()).to.deep.equal([0, 1_000, 999, -1]);

    const [store, away] = [join(folder, 'store'), join(folder, 'away')];
    await rename(store, away);
    await writeFile(store, '');
    await run(produce!, '1001\n');
    await prints('cluster health', /1 partition with overdue uploads on broker 1/);
    expect(await run(inspect!)).to.include('(overdue)');
    expect(await offsets()).to.deep.equal([0, 1_000, 999, 1_000]);
    await run('cluster can-restart 1 --allow-unavailable');
    expect((await fetch(`http://${server.listeners.HTTP!}/readyz`)).status).to.equal(200);
    expect(await (await fetch(`http://${server.listeners.HTTP!}/metrics`)).text()).to.include(
      '\ntidemark_remote_upload_overdue_partitions 1\n',
    );

    await rm(store);
    await rename(away, store);
    await prints(inspect!, / 1001 +1001 /);
    await run(pause!);
    expect(await run(consume!)).to.equal('1\n2\n');
    await run(disable!);
    await prints(inspect!, /^(?![^]*REMOTE-END)NAME/);
    expect(await offsets()).to.deep.equal([1_001, 1_001, -1, -1]);
  });
});
