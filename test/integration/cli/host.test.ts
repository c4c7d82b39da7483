// `tidemark server` with `host.brokers`, as real processes: a single node grows into a host, which supervises
// its brokers.
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect } from 'chai';
import { freePorts } from '@tidemark/launcher';
import { until } from '../../eventually.ts';
import { ONLY_KILLS_FAIL_OVER } from '../cluster.ts';
import { runInProcess, ServerProcess, startCommand, type RunningCommand } from '../start-server.ts';

interface Host {
  readonly addresses: { readonly CLIENT: string; readonly HTTP: string };
  readonly nodes: readonly { readonly nodeId: number; readonly pid: number }[];
}

describe('a host with two brokers @extended', () => {
  let host: RunningCommand | undefined;
  let folder: string;

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'tidemark-host-test-'));
  });
  after(async () => {
    host?.process.kill('SIGKILL');
    // The result is complete when the brokers, which share the command's stderr, have exited too.
    await host?.result;
    await rm(folder, { recursive: true, force: true });
  });

  it('grows from one node, restarts a broker and shuts down cleanly', async () => {
    const [peer, nextPeer] = (await freePorts(2)).toSorted((a, b) => a - b) as [number, number];
    const settings = {
      ...ONLY_KILLS_FAIL_OVER,
      listeners: `CLIENT://127.0.0.1:0,PEER://127.0.0.1:${peer},HTTP://127.0.0.1:0`,
      'host.port.step': `${nextPeer - peer}`,
      'log.dirs': join(folder, 'data'),
      'controlled.shutdown.timeout.ms': '2000',
    };
    const single = new ServerProcess(folder, { settings });
    await single.start();
    await single.cli(['topic', 'create', 'old']);
    await single.cli(['produce', 'old'], 'kept\n');
    await single.stop();

    const flags = Object.entries(settings).flatMap(([name, value]) => ['--set', `${name}=${value}`]);
    host = startCommand(['server', ...flags, '--set', 'host.brokers=2']);
    const failed = host.result.then(({ stderr }) => Promise.reject(new Error(stderr)));
    const [line] = await Promise.race([
      once(createInterface({ input: host.process.stdout! }), 'line'),
      failed,
    ]);
    const { addresses, nodes } = JSON.parse(line as string) as Host;
    const cli = (...args: readonly string[]) => runInProcess([...args, '--brokers', addresses.CLIENT]);
    const get = (path: string) => fetch(`http://${addresses.HTTP}${path}`);
    expect(nodes.map(({ nodeId }) => nodeId)).to.deep.equal([1, 1001]);
    expect((await cli('consume', 'old', '--from', 'start', '-e')).stdout).to.contain('kept');
    expect((await cli('topic', 'create', 'two', '-r', '2')).stderr).to.contain('only 1 host');

    process.kill(nodes[1]!.pid, 'SIGKILL');
    await until(async () => (await (await get('/readyz')).text()).includes('1001/'));
    await until(async () => (await get('/readyz')).ok);
    const page = await (await get('/metrics')).text();
    expect(page).to.contain('tidemark_host_broker_restarts_total{node_id="1001"} 1');
    expect(page).to.contain('tidemark_ready{node_id="1"} 1\ntidemark_ready{node_id="1001"} 1');

    // Like systemd, which signals all processes of a service.
    for (const pid of [host.process.pid!, nodes[0]!.pid]) process.kill(pid, 'SIGTERM');
    const { code, stderr } = await host.result;
    expect([code, stderr.match(/"msg":"closed"/g)?.length], stderr).to.deep.equal([0, 2]);
  });
});
