// The settings that a local cluster gives its nodes, and what it leaves behind.
import { existsSync } from 'node:fs';
import { expect } from 'chai';
import { LocalCluster, type LocalClusterOptions, type LocalNode } from '../src/local-cluster.ts';

/** Reports its listeners like a server, and all its settings with them. */
const SERVER = `
  const settings = Object.fromEntries(process.argv.map((arg) => arg.split('=')));
  const listeners = Object.fromEntries(settings.listeners.split(',').map((each) => each.split('://')));
  setInterval(() => undefined, 1_000);
  console.log(JSON.stringify({ addresses: { ...listeners, ...settings } }));
`;
const HANGING = 'setInterval(() => undefined, 1_000)';
const script = (code: string): string[] => ['-e', code, '--'];
const settingsOf = (node: LocalNode): object => node.listeners;

describe('LocalCluster', () => {
  let cluster: LocalCluster | undefined;
  const start = async (options: Omit<LocalClusterOptions, 'command'>): Promise<LocalCluster> =>
    (cluster = await LocalCluster.start({ command: script(SERVER), ...options }));
  afterEach(() => cluster?.dispose());

  it('lists only the initial controllers as voters', async () => {
    const { nodes } = await start({
      nodes: [{ id: 1 }, { id: 2, roles: 'broker', settings: { a: 'node' } }, { id: 3, joinsLater: true }],
      settings: { a: 'cluster', b: 'cluster' },
    });
    expect(nodes.map(({ isRunning }) => isRunning)).to.deep.equal([true, true, false]);
    expect(settingsOf(nodes[1]!)).to.include({
      'controller.quorum.voters': `1@${nodes[0]!.listeners.PEER}`,
      'process.roles': 'broker',
      a: 'node',
      b: 'cluster',
    });
  });

  it('restarts a node with another command and the same settings', async () => {
    const node = (await start({ nodes: 1 })).node(1);
    const before = settingsOf(node);
    await node.restart([...script(SERVER), 'build=other']);
    expect(settingsOf(node)).to.deep.equal({ ...before, build: 'other' });
  });

  it('removes its directory only if it has created it', async () => {
    const owner = await start({ nodes: 0 });
    const guest = await LocalCluster.create({ command: [], nodes: 1, directory: owner.directory });
    await guest.dispose();
    expect(existsSync(owner.directory)).to.equal(true);
    await owner.dispose();
    expect(existsSync(owner.directory)).to.equal(false);
  });

  it('kills the other nodes if one fails to start', async () => {
    let pid = 0;
    const error = await start({
      nodes: [
        { id: 1, command: script(HANGING), onSpawn: (spawned) => (pid = spawned) },
        { id: 2, command: script('process.exit(3)') },
      ],
    }).catch(String);
    expect(error).to.include('exited with 3');
    expect(() => process.kill(pid, 0)).to.throw('ESRCH');
  });

  it('gives up on a node that does not become ready', async () => {
    const error = await start({ nodes: [{ id: 1, command: script(HANGING) }], timeoutMs: 1 }).catch(String);
    expect(error).to.include('killed after 1 ms');
  });
});
