// `tidemark restore` between two servers that share a folder as their bucket.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { until } from '../../eventually.ts';
import { startServer, type ServerProcess } from '../start-server.ts';

describe('tidemark restore', function () {
  this.timeout(120_000);

  let bucket: string;
  let source: ServerProcess;
  let target: ServerProcess;

  before(async () => {
    bucket = await mkdtemp(join(tmpdir(), 'tidemark-bucket-'));
    const settings = {
      'remote.log.storage.url': pathToFileURL(bucket).href,
      'remote.log.manager.task.interval.ms': '100',
    };
    [source, target] = await Promise.all([startServer({ settings }), startServer({ settings })]);
  });

  after(async () => {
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
      .and.include('Not restored:');
    await run(target, 'produce orders', 'c\n');
    expect(await run(target, 'consume orders --from start -e -f %o%v')).to.equal('0a1b2c');
    expect(await run(target, 'restore')).to.include('already-restored');
    expect(await target.cli(['restore', 'other'])).to.include({ code: 4 });

    const takeOver = /tidemark (.* --take-over)/.exec(report)![1]!;
    expect(await target.cli(takeOver.split(' ')), 'without confirmation').to.include({ code: 2 });
    expect(await run(target, `${takeOver} --yes`)).to.include('taken-over');
  });
});
