// Runs the programs of docs/guides/queue-service.md next to a worker of the client library.
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect as connectSocket, createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { deferred } from '@tidemark/async';
import { connect, type Tidemark } from '@tidemark/client';
import { temporaryFolder, TestBroker } from '../../../packages/server/broker/test/harness.ts';
import { examples, isAvailable, PYTHON } from '../../clients/examples.ts';
import { until } from '../../eventually.ts';
import { needs } from '../../requirements.ts';

const run = promisify(execFile);
const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const GO_MODULE = join(ROOT, 'test/clients/go');
/** Go uses only the packages that are on this machine already. */
const GO_ENV = { ...process.env, CGO_ENABLED: '0', GOPROXY: 'off', GOTOOLCHAIN: 'local' };
const GUIDE = readFileSync(join(ROOT, 'docs/guides/queue-service.md'), 'utf8');

/** The code block after the name of the file. */
const program = (file: string): string => GUIDE.split(`\`${file}\`:\n\n`)[1]!.split(/^```.*\n/m)[1]!;

/** The protos that the guide's command with this option names. */
function protoc(option: string, ...args: readonly string[]): Promise<unknown> {
  const names = new RegExp(`${option}.*\\{(.*)\\}\\.proto`).exec(GUIDE)![1]!.split(',');
  const files = names.map((name) => `proto/tidemark/v1/${name}.proto`);
  return run('protoc', ['-I', 'proto', ...args, ...files], { cwd: ROOT });
}

const go = (cwd: string, ...args: readonly string[]) => run('go', args, { cwd, env: GO_ENV });

async function hasGo(): Promise<boolean> {
  const checks = [
    go(GO_MODULE, 'list', '-deps', 'tool', 'google.golang.org/grpc'),
    run('protoc', ['--version']),
  ];
  return (await Promise.allSettled(checks)).every(({ status }) => status === 'fulfilled');
}

/** Forwards connections to the broker, but cuts the first one that has a result with the text `cutAt`. */
async function startProxy(port: number, cutAt: string) {
  let hasCut = false;
  const server = createServer((client) => {
    const upstream = connectSocket(port, '127.0.0.1');
    const cut = (): void => [client, upstream].forEach((socket) => socket.destroy());
    for (const socket of [client, upstream]) socket.on('error', cut).on('close', cut);
    upstream.pipe(client).on('data', (chunk: Buffer) => {
      if (hasCut || !chunk.includes(cutAt)) return void upstream.write(chunk);
      hasCut = true;
      cut();
    });
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return { server, address: `127.0.0.1:${(server.address() as AddressInfo).port}`, hasCut: () => hasCut };
}

describe('the workers in the guide to QueueService', () => {
  describe('next to a worker of the client library @extended', () => {
    let folder: string;
    let broker: TestBroker;
    let address: string;
    let tidemark: Tidemark;
    let child: ChildProcess | undefined;

    beforeEach(async () => {
      folder = temporaryFolder();
      broker = await TestBroker.start({ 'group.share.record.lock.duration.ms': '3600000' });
      address = `127.0.0.1:${broker.port}`;
      tidemark = connect(address);
    });
    afterEach(async () => {
      child?.kill('SIGKILL');
      await tidemark.close({ timeout: 0 });
      await broker.stop();
      rmSync(folder, { recursive: true, force: true });
    });

    /**
     * The library's worker keeps the first job, so the program gets the others. One of them fails, and the
     * program must resume to report that.
     */
    async function verify(command: string, ...args: readonly string[]): Promise<void> {
      const mails = tidemark.queue<{ to: string }>('mails', { attempts: 2, backoff: 0 });
      const [started, finished] = [deferred(), deferred()];
      const worker = mails.process(() => {
        started.resolve();
        return finished.promise;
      });
      await mails.add({ to: 'node@example.com' });
      await started.promise;
      for (const to of ['ann@example.com', 'nobody', 'bob@example.com']) await mails.add({ to });
      let output = '';
      const proxy = await startProxy(broker.port, 'invalid address');
      child = spawn(command, [...args, proxy.address], { stdio: ['ignore', 'pipe', 'inherit'] });
      child.stdout!.on('data', (chunk) => (output += String(chunk)));
      const closed = once(child, 'close');
      await until(async () => {
        expect(child!.exitCode, 'exit code').to.equal(null);
        const { dead, active, waiting, retrying } = await mails.counts();
        return dead === 1 && active === 1 && waiting + retrying === 0;
      });
      const [dead] = await mails.list('dead');
      expect(dead).to.deep.include({
        data: { to: 'nobody' },
        attempts: 2,
        lastError: 'invalid address: nobody',
      });
      finished.resolve();
      await until(async () => (await mails.counts()).active === 0);
      await worker.close();
      child.kill();
      expect(await closed, 'exit code and signal after SIGTERM').to.deep.equal([0, null]);
      proxy.server.close();
      expect(proxy.hasCut()).to.equal(true);
      expect(output.trim().split('\n')).to.have.members([
        'sent to ann@example.com',
        'sent to bob@example.com',
      ]);
    }

    it('Python', async function () {
      needs(this, 'grpc-python', await isAvailable(examples['python']!));
      const plugin = '--plugin=protoc-gen-grpc=/usr/bin/grpc_python_plugin';
      await protoc('--python_out', `--python_out=${folder}`, `--grpc_out=${folder}`, plugin);
      for (const file of ['worker.py', 'add.py']) writeFileSync(join(folder, file), program(file));
      await verify(PYTHON, '-u', join(folder, 'worker.py'));
      await run(PYTHON, [join(folder, 'add.py'), address]);
      expect((await tidemark.queue('mails').find('welcome-ann'))?.data).to.deep.equal({
        to: 'ann@example.com',
      });
    });

    it('Go', async function () {
      needs(this, 'grpc-go', await hasGo());
      cpSync(GO_MODULE, folder, { recursive: true });
      await go(folder, 'build', '-o', 'bin/', 'tool');
      const plugins = ['go', 'go-grpc'].map((name) => `--plugin=${join(folder, `bin/protoc-gen-${name}`)}`);
      await protoc('--go_out', `--go_out=${folder}`, `--go-grpc_out=${folder}`, ...plugins);
      writeFileSync(join(folder, 'main.go'), program('main.go'));
      await go(folder, 'build', '-o', 'worker');
      await verify(join(folder, 'worker'));
    });
  });
});
