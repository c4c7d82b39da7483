// A cluster of etcd with its defaults, on free loopback ports.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { requirePrograms } from '@tidemark/harness';
import { freePorts } from '@tidemark/launcher';
import type { MeasuredSystem } from './system.ts';

const POLL_MS = 50;

export interface EtcdSystem extends MeasuredSystem {
  untilHealthy(): Promise<void>;
}

/** Throws `Skipped` if etcd is not installed. `maxSeconds` limits each wait for the nodes. */
export async function startEtcd(count: number, maxSeconds: number): Promise<EtcdSystem> {
  requirePrograms('etcd');
  const directory = await mkdtemp(join(tmpdir(), 'tidemark-bench-etcd-'));
  const addresses = (await freePorts(2 * count)).map((port) => `127.0.0.1:${port}`);
  const [clients, peers] = [addresses.slice(0, count), addresses.slice(count)];
  const nodes = clients.map((client, at) => {
    const flags = {
      name: `node${at}`,
      'data-dir': join(directory, String(at)),
      'listen-client-urls': `http://${client}`,
      'advertise-client-urls': `http://${client}`,
      'listen-peer-urls': `http://${peers[at]}`,
      'initial-advertise-peer-urls': `http://${peers[at]}`,
      'initial-cluster': peers.map((peer, other) => `node${other}=http://${peer}`).join(','),
      'log-level': 'error',
    };
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    return spawn('etcd', args, { stdio: 'ignore' });
  });
  const exits = nodes.map((node) => once(node, 'exit'));
  const checkRunning = (): void => {
    if (nodes.some(({ exitCode, signalCode }) => (exitCode ?? signalCode) !== null))
      throw new Error('etcd has exited');
  };
  const untilHealthy = async (): Promise<void> => {
    const signal = AbortSignal.timeout(maxSeconds * 1_000);
    for (const client of clients) {
      while ((await fetch(`http://${client}/health`, { signal }).catch(() => undefined))?.ok !== true) {
        checkRunning();
        if (signal.aborted) throw new Error(`etcd was not healthy within ${maxSeconds} s`);
        await sleep(POLL_MS);
      }
    }
  };
  const stop = async (): Promise<void> => {
    for (const node of nodes) node.kill('SIGKILL');
    await Promise.all(exits);
    await rm(directory, { recursive: true, force: true });
  };
  try {
    await untilHealthy();
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    name: 'etcd',
    servers: clients.join(','),
    kafkaServers: undefined,
    pids: nodes.map(({ pid }) => pid!),
    untilHealthy,
    createTopic: untilHealthy,
    deleteTopic: () => Promise.resolve(),
    checkRunning,
    stop,
  };
}
