// Implements `tidemark server`: loads the configuration, runs one broker, and handles signals and the exit
// code. This is the only place that catches bugs, in order to log them before the process exits.
//
// Exit codes: 0 after SIGTERM or SIGINT, even during startup; 1 if the node refuses to start or its disk has
// failed; 70 (EX_SOFTWARE) for a bug. If the disk hangs, the process ends with SIGKILL instead; see
// `process-exit.ts`.

import { setFlagsFromString } from 'node:v8';
import {
  brokerConfigs,
  describeProblems,
  resolveConfig,
  type BrokerConfig,
  type ConfigInputs,
} from '@tidemark/config';
import { DiskError, TidemarkError } from '@tidemark/core';
import { StartupError } from '@tidemark/node';
import { createLogger } from './logger.ts';
import { withMemoryDefaults } from './memory-defaults.ts';
import { ProcessExit } from './process-exit.ts';
import { startBroker, type BrokerOptions, type RunningBroker } from './start-broker.ts';

export interface ServerOptions extends ConfigInputs, Pick<BrokerOptions, 'onListening'> {
  /**
   * Print one line of JSON on stdout when the node is ready: node id, cluster id and addresses by listener.
   */
  readonly announce?: boolean;
  /**
   * If true, a second signal does not interrupt the shutdown. A supervised broker can receive a signal twice:
   * systemd sends it to the brokers of a host and to their supervisor, which forwards it.
   */
  readonly isSupervised?: boolean;
}

const EXIT_REJECTED = 1;
const EXIT_BUG = 70;
/**
 * Delay between becoming ready and calling `optimizeSooner`. Optimizing functions any earlier would only slow
 * down the startup.
 */
const STARTED_MS = 10_000;
const SIGNALS = { SIGTERM: 15, SIGINT: 2 } as const;

/**
 * Runs until a signal arrives and returns the exit code. Exits the process directly after a fatal failure.
 * Never throws.
 */
export async function runServer(options: ServerOptions): Promise<number> {
  const resolved = resolveConfig(brokerConfigs, options);
  if (!resolved.ok) return reject(describeProblems(resolved.problems));
  const config = withMemoryDefaults(resolved.config);
  const log = createLogger(config.get('logging.level'), { node: config.get('node.id') });
  log.info({ settings: settingsGiven(config) }, 'configuration');
  for (const { name, source, reason } of resolved.ignored) {
    // The name is part of the message, because the log limits repetitions of the same message.
    log.info({ source: source.where }, `${name} is ignored. ${reason}`);
  }
  const exit = new ProcessExit(log);
  const dying = (cause: unknown): never => {
    log.fatal({ err: cause }, 'the process exits because of a bug');
    return exit.now(EXIT_BUG);
  };
  process.on('uncaughtException', dying);
  process.on('unhandledRejection', dying);
  const stopped = signalled(exit, options.isSupervised === true);
  let broker: RunningBroker | undefined;
  const onFailure = (cause: unknown): void => {
    if (broker === undefined) exit.now(exitCodeOf(cause));
  };
  try {
    const { onListening = () => undefined } = options;
    const starting = startBroker({
      environment: process.env,
      config,
      log,
      onListening,
      onFailure,
      onDisk: (disk) => (exit.disk = disk),
    });
    const first = await Promise.race([starting, stopped]);
    if (first === 'signal') {
      // The node may be waiting for other nodes indefinitely. It has not served any requests, and its files
      // are in the same state as after a crash.
      log.info('stopped before it was ready');
      return exit.now(0);
    }
    broker = first;
  } catch (thrown) {
    if (thrown instanceof StartupError) return reject(thrown.message);
    if (thrown instanceof TidemarkError || thrown instanceof DiskError) return reject(thrown.message);
    return dying(thrown);
  }
  const { nodeId, clusterId, addresses } = broker;
  log.info({ clusterId, addresses, startedInMs: Math.round(performance.now()) }, 'ready');
  if (options.announce === true) {
    process.stdout.write(`${JSON.stringify({ ready: true, nodeId, clusterId, addresses })}\n`);
  }
  const optimizing = setTimeout(optimizeSooner, STARTED_MS);
  const cause = await Promise.race([stopped, broker.failed]);
  if (cause !== 'signal') {
    // Exit without flushing or closing anything: after a failed fsync or a bug, the state in memory cannot be
    // trusted.
    return exit.now(exitCodeOf(cause));
  }
  clearTimeout(optimizing);
  log.info('shutting down');
  const closed = broker.close().then(
    () => undefined,
    (error: unknown) => ({ error }),
  );
  const outcome = await Promise.race([closed, broker.failed.then((error) => ({ error }))]);
  if (outcome !== undefined) {
    log.error(
      { err: outcome.error },
      'the shutdown was not clean; the logs will be checked at the next start',
    );
    return exit.now(EXIT_REJECTED);
  }
  log.info('closed');
  return 0;
}

/**
 * Node 20 optimizes a function only after it has run for a long time: a broker that receives 2,000 records
 * per second spends minutes in slow code. Newer versions count calls instead.
 */
function optimizeSooner(): void {
  if (Number(process.versions.node.split('.')[0]) < 22) setFlagsFromString('--interrupt-budget=10000');
}

/** Returns all settings that differ from the defaults, with their sources. Sensitive values are hidden. */
function settingsGiven(config: BrokerConfig): Readonly<Record<string, string>> {
  const given = config.entries().filter(({ source }) => source.where !== 'default');
  return Object.fromEntries(given.map(({ name, value, source }) => [name, `${value} (${source.where})`]));
}

function exitCodeOf(cause: unknown): number {
  return cause instanceof DiskError || cause instanceof TidemarkError ? EXIT_REJECTED : EXIT_BUG;
}

function reject(line: string): number {
  process.stderr.write(`tidemark: ${line}\n`);
  return EXIT_REJECTED;
}

/**
 * Resolves on the first SIGTERM or SIGINT. The second one exits the process immediately, unless it
 * `isSupervised`.
 */
function signalled(exit: ProcessExit, isSupervised: boolean): Promise<'signal'> {
  return new Promise((resolve) => {
    let seen = false;
    for (const [name, number] of Object.entries(SIGNALS)) {
      process.on(name, () => {
        if (seen && !isSupervised) exit.now(128 + number);
        seen = true;
        resolve('signal');
      });
    }
  });
}
