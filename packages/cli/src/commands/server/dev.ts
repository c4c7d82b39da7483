// Implements `tidemark dev`: runs one server for development (`dev-cluster.ts` runs several). It uses the
// default port, so that other commands find it without flags. The data is kept in `--dir`, or in a temporary
// folder that is removed at the end.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { startBroker, StartupError } from '@tidemark/broker';
import { brokerConfigs, describeProblems, resolveConfig } from '@tidemark/config';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { CommandFailure, usageFailure } from '../../exit.ts';
import { parseCount } from '../../output/quantity.ts';
import { prepareDevSettings, runDevCluster } from './dev-cluster.ts';
import { devConsolePort, devKafkaPorts, KAFKA_PORT, requireDevPorts } from './dev-ports.ts';

interface DevOptions {
  readonly allowOrigin?: readonly string[];
  readonly brokers: string;
  readonly dir?: string;
  readonly port: number;
  readonly kafkaPort?: number;
}

/** Limit for a cluster on one machine. */
const MAX_NODES = 9;

/** The PEER and HTTP listeners use the next two ports, as in the default settings. */
function devListeners(port: number, kafkaPort: number, consolePort = 0): string {
  const above = (distance: number): number => (port === 0 ? 0 : port + distance);
  return `CLIENT://127.0.0.1:${port},KAFKA://127.0.0.1:${kafkaPort},PEER://127.0.0.1:${above(1)},HTTP://127.0.0.1:${above(2)},CONSOLE://127.0.0.1:${consolePort}`;
}

type Addresses = Readonly<Record<string, string>>;

function greeting(
  { CLIENT: address = '', KAFKA: kafka, HTTP: http, CONSOLE: web }: Addresses,
  data: string,
  kept: boolean,
  isMoved: boolean,
): string {
  const flag = address === '127.0.0.1:9290' ? '' : ` --brokers ${address}`;
  return `Tidemark is running.

  console   http://${web}/
  clients   ${address}  (gRPC and HTTP)
  kafka     ${kafka}${isMoved ? `  (port ${KAFKA_PORT} is in use)` : ''}
  metrics   ${http === undefined ? '-' : `http://${http}/metrics`}
  data      ${data}${kept ? '' : '  (removed at the end; keep it with --dir)'}

Try, in another terminal:

  tidemark topic create orders -p 3${flag}
  printf 'a\\t1\\nb\\t2\\n' | tidemark produce orders -f '%k\\t%v\\n'${flag}
  tidemark consume orders --from start -e${flag}

Ctrl-C ends it.
`;
}

export async function runDev(
  context: CommandContext,
  _args: readonly string[],
  { dir, port, kafkaPort, brokers, allowOrigin: origins = [] }: DevOptions,
): Promise<number | undefined> {
  const count = parseCount(brokers, '--brokers', 1);
  if (count > MAX_NODES) throw usageFailure(`--brokers is at most ${MAX_NODES}`);
  await requireDevPorts(count, port, kafkaPort);
  const [kafka = 0, ...others] = await devKafkaPorts(count, port, kafkaPort);
  const data = dir === undefined ? await mkdtemp(join(tmpdir(), 'tidemark-dev-')) : resolve(dir);
  if (count > 1) {
    try {
      await runDevCluster(context, {
        brokers: count,
        port,
        kafkaPorts: [kafka, ...others],
        data,
        origins,
        isKept: dir !== undefined,
      });
      return undefined;
    } finally {
      if (dir === undefined) await rm(data, { recursive: true, force: true });
    }
  }
  const resolved = resolveConfig(brokerConfigs, {
    flags: {
      listeners: devListeners(port, kafka, await devConsolePort(port, [kafka])),
      'log.dirs': data,
      'logging.level': 'warn',
      ...(await prepareDevSettings(data, origins)),
    },
  });
  if (!resolved.ok) throw new CommandFailure(describeProblems(resolved.problems));
  const { signal } = context.interruption;
  try {
    const broker = await startBroker({ config: resolved.config }).catch((error: unknown) => {
      if (!(error instanceof StartupError)) throw error;
      throw new CommandFailure(error.message, {
        hint: 'choose another port with --port or --kafka-port, or any free one with --port 0',
      });
    });
    const isMoved = kafkaPort === undefined && port !== 0 && kafka !== KAFKA_PORT;
    await writeWithBackpressure(
      context.io.stdout,
      context.output === 'json'
        ? `${JSON.stringify({ ready: true, addresses: broker.addresses, data })}\n`
        : greeting(broker.addresses, data, dir !== undefined, isMoved),
    );
    const stopped = new Promise<undefined>((done) => {
      if (signal.aborted) done(undefined);
      signal.addEventListener('abort', () => done(undefined), { once: true });
    });
    const cause: unknown = await Promise.race([stopped, broker.failed]);
    await broker.close();
    if (cause !== undefined) throw new CommandFailure('the server failed', { cause });
  } finally {
    if (dir === undefined) await rm(data, { recursive: true, force: true });
  }
  return undefined;
}
