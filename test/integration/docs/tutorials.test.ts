// Runs the programs of examples/tutorials in real processes, and checks the line counts in their README.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect } from 'chai';
import { eventually } from '../../eventually.ts';
import { cleanEnvironment, startServer, type ServerProcess } from '../start-server.ts';
import { ROOT } from './installed-project.ts';

const FOLDER = join(ROOT, 'examples/tutorials');

describe('the tutorials @extended', () => {
  let server: ServerProcess;
  const children: ChildProcess[] = [];
  before(async () => {
    server = await startServer();
  });
  afterEach(() => {
    for (const child of children.splice(0)) child.kill('SIGKILL');
  });
  after(() => server.dispose());

  function start(command: string) {
    const env = { ...cleanEnvironment(), TIDEMARK_BROKERS: server.address };
    const child = spawn(process.execPath, command.split(' '), {
      cwd: FOLDER,
      env,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    children.push(child);
    const lines: string[] = [];
    createInterface({ input: child.stdout }).on('line', (line) => lines.push(line));
    const prints = async (...expected: readonly string[]): Promise<void> => {
      await eventually(`the output of ${command}`, () => Promise.resolve(lines[expected.length - 1]));
      expect(lines).to.deep.equal(expected);
    };
    return { child, prints };
  }

  async function run(command: string): Promise<void> {
    expect(await once(start(command).child, 'exit')).to.deep.equal([0, null]);
  }

  it('1: keeps a job until a worker starts', async () => {
    await run('1-hello-world/send.js');
    await start('1-hello-world/receive.js').prints('Hello, world');
  });

  it('2: gives a task to the idle worker', async () => {
    await run('2-work-queues/add.js long 600');
    await start('2-work-queues/work.js').prints('started long');
    await run('2-work-queues/add.js short 0');
    await start('2-work-queues/work.js').prints('started short', 'finished short');
  });

  it('3: sends a record to all subscribers', async () => {
    const subscribers = [1, 2].map(() => start('3-publish-subscribe/subscribe.js'));
    for (const { prints } of subscribers) await prints('subscribed');
    await run('3-publish-subscribe/publish.js open');
    for (const { prints } of subscribers) await prints('subscribed', 'open');
  });

  it('4: routes by the whole key', async () => {
    const { prints } = start('4-routing/subscribe.js warning error');
    await prints('subscribed');
    for (const args of ['info fine', 'error full']) await run(`4-routing/publish.js ${args}`);
    await prints('subscribed', 'error: full');
  });

  it('5: routes by patterns, and ends after Ctrl-C', async () => {
    const { child, prints } = start('5-topics/subscribe.js eu.* #.paid');
    await prints('subscribed');
    for (const args of ['us.new tea', 'eu.paid jam']) await run(`5-topics/publish.js ${args}`);
    await prints('subscribed', 'eu.paid: jam');
    child.kill('SIGINT');
    expect(await once(child, 'exit')).to.deep.equal([0, null]);
  });

  it('6: responds to a request', async () => {
    start('6-rpc/serve.js');
    await start('6-rpc/call.js 30').prints('832040');
  });

  it('are not longer than those for amqplib', () => {
    const read = (file: string): string => readFileSync(join(FOLDER, file), 'utf8');
    const rows = [...read('README.md').matchAll(/\]\((\S+\.js)\).*\| +(\d+) +\| +(\d+) +\|$/gm)];
    expect(rows).to.have.length(12);
    for (const [, file, own, other] of rows)
      expect(read(file!).split('\n').length - 1, file)
        .to.equal(Number(own))
        .and.be.at.most(Number(other));
  });
});
