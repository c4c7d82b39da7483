// Implements `tidemark dev --brokers N`: runs a cluster of N server processes and restarts any that exit. The
// ports start at `--port` in steps of 10, those for Kafka clients at `--kafka-port`. The data of node k is in
// `<folder>/nk`.
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { whenAborted, restartOnExit, LocalCluster, type LocalNode, type NodeSpec } from '@tidemark/launcher';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { CommandFailure } from '../../exit.ts';
import { devConsolePort, PORTS_APART } from './dev-ports.ts';

const START_MS = 60_000;
/** Delay before a restart, in ms, so that the failure is visible in the cluster. */
const RESTART_MS = 2_000;

/**
 * Creates the folder of the object store, and returns the settings for all development servers. `data` is an
 * absolute path.
 */
export async function prepareDevSettings(
  data: string,
  origins: readonly string[],
): Promise<Readonly<Record<string, string>>> {
  const objects = join(data, 'objects');
  await mkdir(objects, { recursive: true }).catch((cause: unknown) => {
    throw new CommandFailure(`${(cause as Error).message}; use another --dir`, { cause });
  });
  return {
    'client.http.enable': 'true',
    'client.http.allowed.origins': origins.join(),
    // Assigns partitions to the first member of a group without delay.
    'group.initial.rebalance.delay.ms': '0',
    // Topics are created automatically, as in Kafka, because many examples for Kafka clients rely on that.
    'auto.create.topics.enable': 'true',
    'remote.log.storage.url': pathToFileURL(objects).href,
    // The store is beside the data, which has the same password hashes, so a real secret would protect
    // nothing.
    'remote.backup.secret': 'only-for-development',
  };
}

export interface DevClusterOptions {
  readonly brokers: number;
  readonly port: number;
  /** The port for Kafka clients of each server. */
  readonly kafkaPorts: readonly number[];
  /** Absolute path of the folder with the data of all servers. */
  readonly data: string;
  readonly isKept: boolean;
  /** The origins whose web pages may use the HTTP API. */
  readonly origins: readonly string[];
}

/** Runs until the command is interrupted. */
export async function runDevCluster(context: CommandContext, options: DevClusterOptions): Promise<undefined> {
  const stopped = whenAborted(context.interruption.signal);
  const cluster = await createCluster(options);
  const { nodes } = cluster;
  try {
    const started = Promise.all(nodes.map(startNode)).then(() => 'started' as const);
    const late = setTimeout(START_MS, 'late' as const, { ref: false });
    const outcome = await Promise.race([started, late, stopped]);
    if (outcome === 'late') throw new CommandFailure(`the servers were not ready within ${START_MS} ms`);
    if (outcome === 'aborted') return undefined;
    await writeWithBackpressure(
      context.io.stdout,
      context.output === 'json' ? `${JSON.stringify(toJson(nodes, options))}\n` : greeting(nodes, options),
    );
    await Promise.race([stopped, ...nodes.map((node) => keep(context, node, stopped))]);
  } finally {
    await cluster.stop();
  }
  return undefined;
}

async function startNode(node: LocalNode): Promise<void> {
  try {
    await node.start();
  } catch (cause) {
    throw new CommandFailure(`node ${node.id}: ${(cause as Error).message}`, { cause });
  }
}

/** Restarts the node whenever it exits, until `stopped` resolves. Rejects if a restart fails. */
function keep({ io }: CommandContext, node: LocalNode, stopped: Promise<'aborted'>): Promise<void> {
  return restartOnExit(node, stopped, {
    onExit: (how) => {
      io.stderr.write(`node ${node.id} (pid ${node.pid}) exited with ${how}, restarting it\n`);
      return RESTART_MS;
    },
    restart: async () => {
      await startNode(node);
      io.stderr.write(`node ${node.id} is running again (pid ${node.pid})\n`);
    },
  });
}

async function createCluster({
  brokers,
  port,
  kafkaPorts,
  data,
  origins,
}: DevClusterOptions): Promise<LocalCluster> {
  // Uses up to three voters, and always an odd number. More voters would only slow down commits.
  const voterCount = Math.min(3, brokers % 2 === 0 ? brokers - 1 : brokers);
  const nodes = kafkaPorts.map(async (KAFKA, at): Promise<NodeSpec> => {
    const first = port === 0 ? 0 : port + PORTS_APART * at;
    const CONSOLE = await devConsolePort(first, kafkaPorts);
    return {
      id: at + 1,
      roles: at < voterCount ? 'broker,controller' : 'broker',
      ports:
        port === 0
          ? { KAFKA }
          : {
              CLIENT: first,
              PEER: first + 1,
              HTTP: first + 2,
              KAFKA,
              ...(CONSOLE !== undefined && { CONSOLE }),
            },
      directory: '.',
      settings: { 'log.dirs': join(data, `n${at + 1}`) },
    };
  });
  return LocalCluster.create({
    command: [...process.execArgv, process.argv[1]!],
    nodes: await Promise.all(nodes),
    directory: data,
    listeners: ['CLIENT', 'PEER', 'HTTP', 'KAFKA', 'CONSOLE'],
    settings: { 'cluster.id': 'dev', 'logging.level': 'error', ...(await prepareDevSettings(data, origins)) },
    environment: process.env,
    stderr: 'inherit',
  });
}

function toJson(nodes: readonly LocalNode[], { data }: DevClusterOptions): object {
  return {
    ready: true,
    nodes: nodes.map(({ id, pid, listeners }) => ({ id, pid, addresses: listeners })),
    data,
  };
}

function greeting(nodes: readonly LocalNode[], { data, isKept }: DevClusterOptions): string {
  const rows = nodes.map(({ id, pid, listeners }) => {
    const { CLIENT, KAFKA = '-', HTTP = '-', CONSOLE = '-' } = listeners;
    return `  ${String(id).padStart(4)}  ${CLIENT.padEnd(16)}  ${KAFKA.padEnd(16)}  http://${`${CONSOLE}/`.padEnd(16)}  http://${`${HTTP}/metrics`.padEnd(24)}  ${pid}`;
  });
  const brokers = nodes.map(({ address }) => address).join(',');
  return `Tidemark runs with ${nodes.length} nodes.

  NODE  CLIENTS           KAFKA             CONSOLE                  METRICS                          PID
${rows.join('\n')}

  data  ${data}${isKept ? '' : '  (removed at the end; keep it with --dir)'}

Try, in another terminal:

  export TIDEMARK_BROKERS=${brokers}
  tidemark topic create orders -p 6 -r ${Math.min(3, nodes.length)}
  tidemark cluster health -w
  kill -9 ${nodes.at(-1)!.pid}        # a node that ends is started again after ${RESTART_MS / 1_000} s

Ctrl-C ends it.
`;
}
