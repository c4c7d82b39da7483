// Runs test files that hang, and checks that the runner ends them, names them and continues.
import { execFile, spawnSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { until } from '../../../test/eventually.ts';
import { needs } from '../../../test/requirements.ts';

/**
 * The runner, with a watchdog that the hanging file triggers by a signal. Short real limits would also end
 * healthy processes on a slow machine. The signal is handled after the status reports that were sent before
 * it.
 */
const RUNNER = `
  import { syncBuiltinESMExports } from 'node:module';
  import timers from 'node:timers';
  import { runInTestProcess } from './tools/build/test-process.js';
  let watchdog;
  timers.setTimeout = (expire, ms) => void (watchdog = { expire, ms });
  syncBuiltinESMExports();
  process.env.RUNNER = process.pid;
  process.on('SIGUSR2', () => setImmediate(() => setImmediate(() => {
    console.log('limit', watchdog.ms + ' ms');
    watchdog.expire();
  })));
  const files = process.argv.slice(1);
  const nodeOptions = ['--import=./tools/build/register-typescript.js'];
  const options = { nodeOptions, mocha: { timeout: 500_000 }, graceMs: 7 };
  for await (const { lines, passed, failed } of runInTestProcess(() => files.shift(), options))
    console.log([...lines, passed + ' passed, ' + failed + ' failed'].join('\\n'));
`;
const HELPERS = `
  import { spawn } from 'node:child_process';
  import { createServer } from 'node:net';
  const expire = () => process.kill(process.env.RUNNER, 'SIGUSR2');
  const loop = () => { expire(); for (;;); };
  const listen = (done) => void createServer().listen(0, '127.0.0.1', done);
`;
const PASSING = `it('passes', () => {});`;

/** Runs one test file for each source, and returns the output of the runner. */
async function run(...sources: readonly string[]): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'tidemark-runner-'));
  try {
    const files = sources.map((_, at) => join(folder, `${at}.mjs`));
    await Promise.all(files.map((file, at) => writeFile(file, HELPERS + sources[at]!)));
    const { stdout } = await promisify(execFile)(process.execPath, [
      '--input-type=module',
      '-e',
      RUNNER,
      ...files,
    ]);
    return stdout.replaceAll(/\S*tidemark-runner-\w+\//g, '');
  } finally {
    await rm(folder, { recursive: true });
  }
}

/** A killed process remains as a zombie (state Z) in a container without an init process. */
const untilEnded = (pid: string): Promise<void> =>
  until(() => /^\s*(?:Z|$)/.test(spawnSync('ps', ['-o', 'stat=', '-p', pid], { encoding: 'utf8' }).stdout));

describe('the test runner @extended', () => {
  before(function () {
    needs(this, 'ps', spawnSync('ps').error === undefined);
  });

  const cases: Record<string, readonly [source: string, ...expected: string[]]> = {
    'a test that never finishes': [
      `it('waits', function (done) { listen(() => this.timeout(1)); }); ${PASSING}`,
      `hung in 'waits'. Open handles: server on port`,
    ],
    'a synchronous loop in a test that has raised its timeout': [
      `before(listen); it('spins', function () { this.timeout(900_000); loop(); });`,
      `hung in 'spins'. Open handles: server on port`,
      'limit 900007 ms',
    ],
    'a synchronous loop in a hook without a timeout': [
      `describe('suite', function () { this.timeout(0); before(loop); ${PASSING} });`,
      `hung in 'suite "before all" hook`,
      'limit 500007 ms',
    ],
    'a file that never finishes loading': ['loop();', 'hung while loading the file', 'limit 500007 ms'],
    'a test that exits the process': [`it('exits', () => process.exit(0));`, `exited with 0 in 'exits'`],
  };
  for (const [title, [source, ...expected]] of Object.entries(cases)) {
    it(`names ${title}, and continues with the next file`, async () => {
      const output = await run(source, PASSING);
      for (const text of ['FAILED 0.mjs: the test process', ...expected]) expect(output).to.include(text);
      expect(output.match(/\d+ passed.*/g)).to.deep.equal(['0 passed, 1 failed', '1 passed, 0 failed']);
    });
  }

  it('names the file whose server keeps the process from exiting', async () => {
    const output = await run(
      `it('leaks', listen);`,
      `${PASSING} process.stdin.on('end', () => setImmediate(expire));`,
    );
    expect(output).to.match(
      /hung after its last file. Open handles: server on port \d+ from 0.mjs\n0 passed, 1 failed/,
    );
    expect(output).to.include('limit 7 ms');
  });

  it('does not name a child that has ended, even if a test has removed its listeners', async () => {
    const output = await run(`
      const child = spawn('true').removeAllListeners('exit');
      await new Promise((resolve) => child.once('close', resolve));
      it('spins', loop);
    `);
    expect(output).to.include("hung in 'spins'").and.not.include('child process');
  });

  it('kills children and grandchildren in other process groups', async () => {
    const output = await run(`
      const child = spawn('sh', ['-c', 'sleep 600 & echo $!; wait'], { detached: true });
      const pid = await new Promise((resolve) => child.stdout.once('data', resolve));
      it('grandchild ' + parseInt(pid), loop);
    `);
    await untilEnded(/child process (\d+)/.exec(output)![1]!);
    await untilEnded(/grandchild (\d+)/.exec(output)![1]!);
  });

  it('kills a child that holds the pipes of a process that has exited', async () => {
    const output = await run(`
      const script = 'while kill -0 $0; do sleep 0.05; done; kill -USR2 $RUNNER; sleep 600';
      it('leaks', () => spawn('sh', ['-c', script, process.pid], { stdio: ['ignore', 1, 2] }).unref());
    `);
    expect(output).to.include('a child process kept its output open').and.include('0 passed, 1 failed');
    await untilEnded(/child process (\d+)/.exec(output)![1]!);
  });
});
