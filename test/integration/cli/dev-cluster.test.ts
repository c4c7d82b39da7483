// A development cluster and the tools to inspect it: `tidemark dev --brokers 3`, `cluster health -w`,
// `debug bundle`.
import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { until } from '../../eventually.ts';
import { runCommand, startCommand, type RunningCommand } from '../start-server.ts';

interface DevCluster {
  readonly nodes: readonly {
    readonly id: number;
    readonly pid: number;
    readonly addresses: { readonly CLIENT: string; readonly HTTP: string; readonly CONSOLE: string };
  }[];
  readonly data: string;
}

const isAlive = (pid: number): boolean => {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
};

/** Returns a function that waits for the next line of a command's output. */
function linesOf(command: RunningCommand, from: 'stdout' | 'stderr'): () => Promise<string> {
  const lines = createInterface({ input: command.process[from]! })[Symbol.asyncIterator]();
  return async () => {
    const { value, done } = await lines.next();
    if (done !== true) return value;
    const { code, stderr } = await command.result;
    throw new Error(`the command has exited with ${code ?? command.process.signalCode}:\n${stderr}`);
  };
}

async function lineWith(next: () => Promise<string>, text: string): Promise<string> {
  for (;;) {
    const line = await next();
    if (line.includes(text)) return line;
  }
}

describe('tidemark dev --brokers 3 @extended', () => {
  let folder: string;
  let dev: RunningCommand;
  let cluster: DevCluster;
  let brokers: string;

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'tidemark-dev-test-'));
    dev = startCommand(['dev', '--brokers', '3', '--port', '0', '-o', 'json']);
    cluster = JSON.parse(await linesOf(dev, 'stdout')()) as DevCluster;
    brokers = cluster.nodes.map(({ addresses }) => addresses.CLIENT).join(',');
  });
  after(async () => {
    dev.process.kill('SIGKILL');
    await rm(folder, { recursive: true, force: true });
  });

  it('serves the console on every node', async () => {
    for (const { addresses } of cluster.nodes)
      expect((await fetch(`http://${addresses.CONSOLE}/api/clients`)).status).to.equal(200);
  });

  it('restarts a killed node, and `cluster health -w` shows both changes', async () => {
    expect(cluster.nodes.map(({ id }) => id)).to.deep.equal([1, 2, 3]);
    const created = await runCommand([
      'topic',
      'create',
      'orders',
      '-p',
      '3',
      '-r',
      '3',
      '--brokers',
      brokers,
    ]);
    expect(created.code, created.stderr).to.equal(0);
    const watch = startCommand(['cluster', 'health', '-w', '-o', 'jsonl', '--brokers', brokers]);
    try {
      const next = linesOf(watch, 'stdout');
      expect(await lineWith(next, '"healthy":true')).to.contain('"at":"');
      const notify = linesOf(dev, 'stderr');
      process.kill(cluster.nodes[2]!.pid, 'SIGKILL');
      await lineWith(next, '"healthy":false');
      await lineWith(notify, 'node 3 is running again');
      await lineWith(next, '"healthy":true');
    } finally {
      watch.process.kill('SIGINT');
    }
    expect((await watch.result).code).to.equal(0);
  });

  it('provides a debug bundle without secrets', async () => {
    const file = join(folder, 'bundle.tar.gz');
    const log = join(folder, 'node.log');
    const config = join(folder, 'server.properties');
    await writeFile(log, `${'x'.repeat(2_000_000)}\nthe last line\n`);
    await writeFile(config, 'node.id=1\nssl.keystore.pasword=hunter2\n');
    const args = ['debug', 'bundle', '-f', file, '--log', log, '--config', config, '--brokers', brokers];
    const made = await runCommand([...args, '-o', 'json']);
    expect(made.code, made.stderr).to.equal(0);
    expect(JSON.parse(made.stdout)).to.include({ file }).and.to.have.deep.property('missing', []);
    await promisify(execFile)('tar', ['xzf', file, '-C', folder]);
    const read = (name: string): Promise<string> => readFile(join(folder, 'bundle', name), 'utf8');
    expect(JSON.parse(await read('health.json'))).to.include({ complete: true });
    expect(JSON.parse(await read('quorum.json')))
      .to.have.property('voters')
      .with.length(3);
    expect(JSON.parse(await read('cluster.json')))
      .to.have.property('nodes')
      .with.length(3);
    expect(await read('configs.json')).to.contain('"log.retention.ms"');
    expect(await read('node-2-metrics.txt')).to.contain('tidemark_ready 1');
    const tail = await read('log-1-node.log');
    expect([tail.length, tail.endsWith('the last line\n')]).to.deep.equal([1024 * 1024, true]);
    const settings = await read('config-1-server.properties');
    expect(settings).to.equal('node.id=1\nssl.keystore.pasword=[hidden]\n');
    // Existing files are not overwritten.
    expect((await runCommand(args)).code).to.equal(1);
  });

  it('creates a debug bundle for an unresponsive cluster, and lists what is missing', async () => {
    const file = join(folder, 'nobody.tar.gz');
    const args = ['debug', 'bundle', '-f', file, '--timeout', '500ms', '--brokers', '127.0.0.1:1'];
    const made = await runCommand(args);
    expect(made.code, made.stderr).to.equal(0);
    expect(made.stderr).to.contain('missing: health.json');
  });

  it('restarts nodes repeatedly, and on Ctrl-C stops all of them and removes the data', async () => {
    const notify = linesOf(dev, 'stderr');
    for (const { pid } of cluster.nodes.slice(0, 2)) process.kill(pid, 'SIGKILL');
    const [, pid] = /pid (\d+)/.exec(await lineWith(notify, 'is running again'))!;
    await lineWith(notify, 'is running again');
    process.kill(Number(pid), 'SIGKILL');
    await lineWith(notify, 'is running again');
    dev.process.kill('SIGINT');
    const { code, stderr } = await dev.result;
    expect(code).to.equal(0);
    // Waits that leave their listeners behind cause this warning after three restarts.
    expect(stderr).to.not.contain('MaxListenersExceededWarning');
    expect(cluster.nodes.filter(({ pid }) => isAlive(pid))).to.deep.equal([]);
    const left = await readFile(join(cluster.data, 'n1', 'meta.properties'), 'utf8').catch(() => 'gone');
    expect(left).to.equal('gone');
  });

  it('stops all servers when it is killed itself', async () => {
    const killed = startCommand([
      'dev',
      '--brokers',
      '3',
      '--port',
      '0',
      '-o',
      'json',
      '--dir',
      join(folder, 'kept'),
    ]);
    const { nodes } = JSON.parse(await linesOf(killed, 'stdout')()) as DevCluster;
    expect(nodes).not.to.have.length(0);
    expect(nodes.every(({ pid }) => isAlive(pid))).to.equal(true);
    killed.process.kill('SIGKILL');
    await until(() => !nodes.some(({ pid }) => isAlive(pid)));
  });
});
