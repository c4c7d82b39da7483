// Nodes with the sizes of the compose file, which report their long turns.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { LocalCluster } from '@tidemark/launcher';
import { processOptions } from '../../../test/integration/start-server.ts';
import { COMPOSE_NODE } from '../compose-node.ts';

interface Turn {
  readonly cpuMs: number;
  /** The process ID, and the start and end in the time of its CPU profile. */
  readonly place: string;
}

export interface ProbedCluster {
  readonly nodes: LocalCluster['nodes'];
  /** Waits until the nodes are idle, and returns their longest turn since the last call. */
  takeLongestTurn(): Promise<Turn>;
  dispose(): Promise<void>;
}

export async function startProbed(nodeCount: number, profiles: string | undefined): Promise<ProbedCluster> {
  const folder = mkdtempSync(join(tmpdir(), 'tidemark-turns-'));
  const file = join(folder, 'turns');
  writeFileSync(file, '');
  const cluster = await LocalCluster.start({
    ...processOptions({
      nodeOptions: [
        ...COMPOSE_NODE.nodeOptions,
        `--import=${new URL('turn-probe.js', import.meta.url).href}`,
        ...(profiles === undefined
          ? []
          : ['--cpu-prof', '--cpu-prof-interval=4000', `--cpu-prof-dir=${resolve(profiles)}`]),
      ],
      environment: { ...COMPOSE_NODE.environment, TURNS_FILE: file },
    }),
    timeoutMs: 120_000,
    listeners: ['CLIENT', 'PEER', 'KAFKA', 'HTTP'],
    nodes: nodeCount,
    settings: {
      ...COMPOSE_NODE.settings,
      // Every large change of the metadata then leads to a snapshot.
      'metadata.log.max.record.bytes.between.snapshots': '100000',
      'group.initial.rebalance.delay.ms': '0',
      'authorizer.class.name': 'StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
      // A busy machine must not change the controller during a request.
      'controller.quorum.election.timeout.ms': '5000',
      'controller.quorum.fetch.timeout.ms': '10000',
    },
  });
  let takenCount = 0;
  const lines = (): string[] => readFileSync(file, 'latin1').split('\n').slice(0, -1);
  return {
    nodes: cluster.nodes,
    async takeLongestTurn() {
      await Promise.all(cluster.nodes.map(({ pid }) => whenIdle(pid)));
      const turns = lines()
        .slice(takenCount)
        .map((line) => line.split(/ (.*)/));
      takenCount += turns.length;
      const [cpuMs = 0, place = ''] = turns.toSorted(([a], [b]) => Number(b) - Number(a))[0] ?? [];
      return { cpuMs: Number(cpuMs), place };
    },
    async dispose() {
      // A profile is written only at a clean exit.
      if (profiles !== undefined) await cluster.stop();
      await cluster.dispose();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

/** Resolves when the main thread has been found asleep several times in a row, or after about 10 s. */
async function whenIdle(pid: number): Promise<void> {
  for (let [polls, asleep] = [0, 0]; polls < 1_000 && asleep < 4; polls++) {
    await sleep(10);
    asleep = readFileSync(`/proc/${pid}/stat`, 'latin1').includes(') R ') ? 0 : asleep + 1;
  }
}
