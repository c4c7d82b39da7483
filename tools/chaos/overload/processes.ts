// The nodes as processes of this machine. They get the heap and the settings that a container would give
// them, but nothing enforces its limits.
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { createSlowDisk } from '@tidemark/harness';
import { freePorts, LocalCluster } from '@tidemark/launcher';
import { processOptions } from '../../../test/integration/start-server.ts';
import { COMPOSE_NODE } from '../compose-node.ts';
import {
  NODE_IDS,
  SECURE_LISTENER,
  secureSettings,
  type Deployment,
  type DeploymentOptions,
} from './deployment.ts';

export interface ProcessOptions extends DeploymentOptions {
  /** The Node binary. Default: that of this process. */
  readonly node: string | undefined;
  /** The folder in which each node leaves a CPU profile. */
  readonly profiles: string | undefined;
  /** Each sync takes as long as on a cloud volume. */
  readonly hasSlowDisk?: boolean;
}

export async function startProcesses(options: ProcessOptions): Promise<Deployment> {
  const { keyStore, node, profiles } = options;
  const names = ['CLIENT', 'PEER', 'KAFKA', 'HTTP', ...(keyStore === undefined ? [] : [SECURE_LISTENER])];
  const free = [...(await freePorts(names.length * NODE_IDS.length))];
  const ports = NODE_IDS.map(() => Object.fromEntries(names.map((name) => [name, free.pop()!])));
  const addresses = (name: string): readonly string[] => ports.map((each) => `127.0.0.1:${each[name]}`);
  const profiling = profiles === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${resolve(profiles)}`];
  const nodeOptions = [...COMPOSE_NODE.nodeOptions, ...profiling];
  const environment = options.hasSlowDisk === true ? withSlowDisk() : COMPOSE_NODE.environment;
  const cluster = await LocalCluster.start({
    ...processOptions({ ...COMPOSE_NODE, nodeOptions, environment }),
    // The nodes have another working directory.
    execPath: node?.includes('/') === true ? resolve(node) : node,
    listeners: ['CLIENT', 'PEER', 'KAFKA', 'HTTP'],
    nodes: NODE_IDS.map((id, at) => ({
      id,
      ports: ports[at]!,
      settings: { listeners: names.map((name) => `${name}://${addresses(name)[at]}`).join(',') },
    })),
    settings: {
      ...COMPOSE_NODE.settings,
      ...(keyStore === undefined ? {} : secureSettings(keyStore)),
      ...options.settings,
    },
  });
  const pids = cluster.nodes.map(({ pid }) => pid);
  let lastHost = 1;
  return {
    own: { grpc: addresses('CLIENT'), http: addresses('HTTP') },
    forClients: {
      grpc: addresses('CLIENT'),
      kafka: addresses('KAFKA'),
      secure: keyStore === undefined ? [] : addresses(SECURE_LISTENER),
    },
    pids,
    asClient: (command, hasOwnAddress = false) =>
      hasOwnAddress ? [...command, `-source=127.0.0.${++lastHost}`] : command,
    takeLog: () => Promise.resolve(cluster.nodes.flatMap((each) => each.takeLog())),
    stop: (id) => cluster.node(id).stop(),
    kill: (id) => cluster.node(id).kill(),
    start: async (id) => {
      await cluster.node(id).restart();
      pids[id - 1] = cluster.node(id).pid;
    },
    dispose: async () => {
      // A profile is written only at a clean exit.
      if (profiles !== undefined) await cluster.stop();
      await cluster.dispose();
    },
  };
}

/** Adds the slow disk to the environment of the image, which preloads an allocator. */
function withSlowDisk(): Readonly<Record<string, string>> {
  const [image, disk] = [COMPOSE_NODE.environment, createSlowDisk(tmpdir()).environment];
  return { ...image, ...disk, LD_PRELOAD: `${image.LD_PRELOAD} ${disk['LD_PRELOAD']}` };
}
