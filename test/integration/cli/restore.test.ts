// `tidemark restore` between two servers that share a folder as their bucket.
import { cp, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { Admin } from '@tidemark/client/admin';
import { until } from '../../eventually.ts';
import { startServer, type ServerProcess } from '../start-server.ts';

describe('tidemark restore @extended', () => {
  let bucket: string;
  let source: ServerProcess;
  let target: ServerProcess;

  beforeEach(async () => {
    bucket = await mkdtemp(join(tmpdir(), 'tidemark-bucket-'));
    const settings = {
      'remote.log.storage.url': pathToFileURL(bucket).href,
      'remote.log.manager.task.interval.ms': '100',
    };
    [source, target] = await Promise.all([startServer({ settings }), startServer({ settings })]);
  });

  afterEach(async () => {
    await Promise.all([source.dispose(), target.dispose()]);
    await rm(bucket, { recursive: true });
  });

  async function run(server: ServerProcess, command: string, input?: string): Promise<string> {
    const { code, stdout, stderr } = await server.cli(command.split(' '), input);
    expect(code, stdout + stderr).to.equal(0);
    return stdout;
  }

  it('brings back a topic, and prints the command that takes over its objects', async () => {
    await run(
      source,
      'topic create orders -p 1 -c remote.storage.enable=true -c remote.upload.interval.ms=1000',
    );
    await run(source, 'produce orders', 'a\nb\n');
    await until(async () =>
      (await target.cli(['restore', '--dry-run', '-o', 'json'])).stdout.includes('"endOffset": 2'),
    );
    await source.stop();

    const report = await run(target, 'restore');
    expect(report)
      .to.match(/orders +0 +0 +2 /)
      .and.include('has no backup')
      .and.include('Not restored:');
    await run(target, 'produce orders', 'c\n');
    expect(await run(target, 'consume orders --from start -e -f %o%v')).to.equal('0a1b2c');
    expect(await run(target, 'restore')).to.include('already-restored');
    expect(await target.cli(['restore', 'other'])).to.include({ code: 4 });

    const takeOver = /tidemark (.* --take-over)/.exec(report)![1]!;
    expect(await target.cli(takeOver.split(' ')), 'without confirmation').to.include({ code: 2 });
    expect(await run(target, `${takeOver} --yes`)).to.include('taken-over');
  });

  it('has commands that take, show and verify its backup', async () => {
    await run(source, 'topic create orders -p 1');
    await run(source, 'topic create scratch -p 1 -c backup.enable=false');
    await run(source, 'produce orders', 'a\n');
    expect(await source.cli(['backup', 'verify'])).to.include({ code: 4 });
    expect(await run(source, 'backup create')).to.match(/^Created backup \d+/);
    expect(await run(source, 'backup status')).to.match(
      /topic orders +current +\d.*\ntopic scratch +excluded/,
    );
    expect(await run(source, 'backup verify')).to.include('can be restored');
    const records = (await readdir(bucket, { recursive: true })).find((each) => each.endsWith('.log'))!;
    await rm(join(bucket, records));
    const { code, stdout } = await source.cli(['backup', 'verify']);
    expect(code).to.equal(3);
    expect(stdout).to.include(records);
  });

  async function setBackupInterval(ms: number): Promise<void> {
    const admin = new Admin({ brokers: [source.address] });
    const changes = { 'log.remote.upload.interval.ms': String(ms) };
    await admin.configs
      .alter({ resource: { type: 'broker', name: '' }, changes })
      .finally(() => admin.close());
  }

  const dryRun = async (...args: string[]) =>
    (await target.cli(['restore', ...args, '--dry-run', '-o', 'json'])).stdout;

  it('brings back the whole cluster, and the topics that were created after its backup', async () => {
    const tiered = '-c remote.storage.enable=true -c remote.upload.interval.ms=100';
    await run(source, `topic create orders -p 1 ${tiered}`);
    for (const name of ['clicks', 'audit']) await run(source, `topic create ${name} -p 1`);
    for (const name of ['mails', 'sms']) await run(source, `queue create ${name}`);
    for (const name of ['audit', 'sms']) await run(source, `topic alter ${name} --set backup.enable=false`);
    await run(source, 'topic alter mails --set remote.storage.enable=true');
    for (const name of ['orders', 'clicks']) await run(source, `produce ${name}`, 'a\nb\n');
    await run(source, `topic create gone -p 1 ${tiered}`);
    await run(source, 'produce gone', 'x\n');
    await until(async () => (await dryRun('gone')).includes('"endOffset": 1'));
    await run(source, 'topic delete gone -y');
    await setBackupInterval(1_000);
    await until(async () => (await dryRun()).includes('"takenMs"'));
    const backup = /"backup": "(.*)"/.exec(await dryRun())![1]!;
    await setBackupInterval(3_600_000);
    await run(source, `topic create later -p 1 ${tiered} -c share.retention.groups=later`);
    await run(source, `topic alter audit ${tiered.replaceAll('-c', '--set')}`);
    for (const name of ['later', 'audit']) {
      await run(source, `produce ${name}`, 'c\n');
      await until(async () => (await dryRun(name, '--allow-repeated-jobs')).includes('"endOffset": 1'));
    }
    await source.stop();

    expect(await run(target, `restore --backup ${backup} --dry-run`)).to.include(
      `Would restore backup ${backup}`,
    );
    const report = await run(target, `restore --backup ${backup}`);
    expect(report)
      .to.match(/definitions +\S+Z +\d+.*3 topics, 2 queues/)
      .and.match(/topic orders +\S+Z +\d/)
      .and.match(/queue mails +\S+Z +\d/)
      .and.include('  topics: audit\n  queues: sms\n')
      .and.include('their objects are not restored: gone')
      .and.match(/later +restored/)
      .and.match(/audit +exists/)
      .and.not.include('Not restored:');
    expect(await run(target, 'consume orders --from start -e -f %v')).to.equal('ab');
    expect(await run(target, 'consume clicks --from start -e -f %v')).to.equal('ab');
    expect(await run(target, 'consume later --from start -e -f %v')).to.equal('c');
    expect(await run(target, 'restore')).to.include('already restored from backup');
    const takeOver = /tidemark (.* --take-over)/.exec(report)![1]!;
    const takenOver = await run(target, `${takeOver} --yes`);
    expect(takenOver).to.include('were taken over: 5.');
    // Only the backup says that the objects of `gone` belong to a deleted topic.
    const consent = /--accept-loss=\S+/.exec(takenOver)![0];
    expect(await run(target, `${takeOver} ${consent} --yes`)).to.include('Deleted the earlier backups');
    expect(await run(target, 'backup prune --yes')).to.include('no earlier backups');
  });

  it('restores only topics into a cluster that has some, and no event log without its queue', async () => {
    await run(source, 'queue create mails');
    await run(source, 'topic alter mails --set remote.storage.enable=true');
    await setBackupInterval(1_000);
    await until(async () => (await dryRun()).includes('"takenMs"'));
    await source.stop();
    await run(target, 'topic create other');

    const refused = await target.cli(['restore']);
    expect(refused.stderr).to.include('--topics-only');
    expect(refused.code).not.to.equal(0);
    expect(await run(target, 'restore --dry-run'))
      .to.include('but this one has other.')
      .and.match(/mails +restored \(dry run\)/);
    const report = await run(target, 'restore --topics-only');
    expect(report)
      .to.match(/mails-job-events +skipped/)
      .and.include('--topics-only --take-over');
    await run(target, 'queue create mails --adopt');
  });

  it('deletes records only after it has named them', async () => {
    await run(
      source,
      'topic create logs -p 1 -c remote.storage.enable=true -c remote.upload.interval.ms=100',
    );
    await run(source, 'produce logs', 'a\nb\n');
    await until(async () =>
      (await target.cli(['restore', 'logs', '--dry-run', '-o', 'json'])).stdout.includes('"endOffset": 2'),
    );
    await source.stop();

    const takeOver = 'restore logs -c retention.ms=1 --take-over -y';
    const refused = await target.cli(takeOver.split(' '));
    expect(refused.code).to.equal(1);
    expect(refused.stdout).to.include('expire at once: partition 0: 0 to 1.');
    const consent = /--accept-loss=\w+/.exec(refused.stdout)![0];
    expect(await run(target, `${takeOver} ${consent} --dry-run`)).to.include('Accepted loss');
    expect(await run(target, 'objects list-doubtful -o json')).to.equal('[]\n');

    await run(target, 'restore logs -c retention.ms=-1');
    const apply = (configs: string) =>
      target.cli(
        ['topic', 'apply', '-f', '-', '-y'],
        `topics: [{ name: logs, configs: { remote.storage.enable: true${configs} } }]`,
      );
    expect((await apply('')).stderr).to.include('retention.ms: -1 -> 604800000');
    expect(await apply('')).to.include({ code: 1 });
    expect(await apply(', retention.ms: -1')).to.include({ code: 0 });

    // The objects of the source stand in for those of an earlier cluster with the ID of the target.
    const { sourceCluster } = JSON.parse(await run(target, 'restore logs -o json')) as {
      sourceCluster: string;
    };
    const own = async () =>
      (await readdir(bucket)).find((name) => name !== sourceCluster && !name.startsWith('.'));
    await until(async () => (await own()) !== undefined);
    await cp(join(bucket, sourceCluster, 'logs'), join(bucket, (await own())!, 'old'), { recursive: true });
    expect(await run(target, 'objects list-doubtful')).to.match(/old +0 +no-topic +0-1 /);
    expect(await target.cli(['objects', 'delete-doubtful', 'old']), 'without confirmation').to.include({
      code: 2,
    });
    expect(await target.cli(['objects', 'delete-doubtful', '-y']), 'without the name').to.include({
      code: 1,
    });
    expect(await run(target, 'objects delete-doubtful old -y')).to.include('0-1');
    expect(await run(target, 'objects list-doubtful -o json')).to.equal('[]\n');
    expect(await run(target, 'consume logs --from start -e -f %v')).to.equal('ab');
  });
});
