// Implements `tidemark server` with `host.brokers`: runs one process for each broker, restarts it if it
// exits, and serves the host's HTTP listener. Contract: the command fails if the first broker cannot start,
// as a single node would. No broker outlives it.
import { existsSync, readdirSync } from 'node:fs';
import { availableParallelism, hostname } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { bindListener, createLogger, HttpListener, memoryLimitBytes } from '@tidemark/broker';
import { brokerListeners, hostAndPort, type BrokerConfig } from '@tidemark/config';
import { whenAborted } from '@tidemark/launcher';
import { writeWithBackpressure, type CommandContext } from '../command-context.ts';
import { CommandFailure, exitCodes } from '../exit.ts';
import { hostBrokers, type MachineInfo } from './host-layout.ts';
import { HostMonitor } from './host-monitor.ts';
import { SupervisedBroker, type HostLogger } from './supervised-broker.ts';

/**
 * At shutdown, the first broker keeps running for up to this long while the other brokers stop. Together with
 * the 30 s for its own shutdown, this fits the documented grace period of 45 s.
 */
const CONTROLLER_WAIT_MS = 10_000;

export function detectMachine(config: BrokerConfig): MachineInfo {
  const directory = config.get('log.dirs')[0]!;
  return {
    cores: availableParallelism(),
    memoryBytes: memoryLimitBytes(),
    hostName: hostname(),
    entries: existsSync(directory) ? readdirSync(directory) : [],
  };
}

/**
 * `args` are the options of `tidemark server` that name the configuration. Returns 1 if a broker did not shut
 * down cleanly.
 */
export async function runHost(
  context: CommandContext,
  config: BrokerConfig,
  args: readonly string[],
): Promise<number> {
  const ending = new AbortController();
  const stopped = Promise.race([whenAborted(context.interruption.signal), whenAborted(ending.signal)]);
  const hostId = config.get('host.id');
  const log = createLogger(config.get('logging.level'), { host: hostId });
  const monitor = new HostMonitor();
  const http = await serveHttp(config, monitor, log);
  const layout = hostBrokers(config, detectMachine(config), http?.port);
  const brokers = layout.map(
    (each) => new SupervisedBroker(each, { config, args, log, count: layout.length }),
  );
  monitor.brokers = brokers;
  const [first, ...others] = brokers as [SupervisedBroker, ...SupervisedBroker[]];
  let areClean: readonly boolean[];
  try {
    const started = first.start().catch((cause: unknown) => {
      throw new CommandFailure(`node ${first.nodeId}: ${(cause as Error).message}`, { cause });
    });
    // A new broker waits until the first one has registered its host.id. Until then, both could get a replica
    // of the same partition.
    const running = brokers.map(async (broker) => {
      if ((broker === first || broker.isNew) && (await Promise.race([stopped, started])) === 'aborted')
        return;
      await broker.keep(stopped, broker === first);
    });
    const announced = Promise.all(brokers.map(({ ready }) => ready)).then(() => {
      const nodes = brokers.map(({ description }) => description);
      const addresses = { ...first.description.addresses, HTTP: http?.address };
      return writeWithBackpressure(
        context.io.stdout,
        `${JSON.stringify({ ready: true, hostId, addresses, nodes })}\n`,
      );
    });
    await Promise.race([stopped, Promise.all([announced, ...running])]);
  } finally {
    ending.abort();
    monitor.isStopping = true;
    // The first broker may be a controller, which the others need to hand over their partitions.
    const stopping = Promise.all(others.map((broker) => broker.stop()));
    await Promise.race([stopping, setTimeout(CONTROLLER_WAIT_MS)]);
    areClean = [await first.stop(), ...(await stopping)];
    await http?.listener.close();
  }
  return areClean.every(Boolean) ? exitCodes.ok : exitCodes.failure;
}

async function serveHttp(config: BrokerConfig, monitor: HostMonitor, log: HostLogger) {
  const configured = brokerListeners(config).find(({ kind }) => kind === 'HTTP');
  if (configured === undefined) return undefined;
  const onError = (cause: unknown): void => log.error({ err: cause }, 'an HTTP request failed');
  const listener = new HttpListener({
    readiness: monitor,
    metrics: () => monitor.metrics(),
    onError,
    onNotAccepted: onError,
  });
  const port = await bindListener(configured, listener).catch((cause: unknown) => {
    throw new CommandFailure((cause as Error).message, { cause });
  });
  return { listener, port, address: hostAndPort(configured.host, port) };
}
