// `make suite NAME=follower-reads`: real clients with `client.rack` read from three brokers in three zones,
// one client after another. Measures the bytes that cross a zone and the latency that a follower adds, and
// checks that each record arrives exactly once through a rolling restart.
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { defineScenario, messageOf, option, print, UsageError } from '@tidemark/harness';
import { cliOf, LocalCluster } from '@tidemark/launcher';
import { install } from '../../tools/chaos/kafka/clients.ts';
import { consumerPrograms } from './zone-consumer.ts';
import { zoneOf, ZoneTrial } from './zone-trial.ts';

const MAX_CROSS_ZONE_SHARE = 0.01;
/**
 * For the median. The tail depends on how the machine schedules seven processes; compare it with
 * `--baseline`.
 */
const MAX_ADDED_LATENCY_MS = 10;
/** Some clients wait this long between two metadata requests, and so before they use a restarted broker. */
const RETURN_MS = 6_000;
const ALL = Object.keys(consumerPrograms).join(',');

export const scenario = defineScenario({
  summary: 'Read from followers in three zones with seven clients, through a rolling restart',
  options: {
    clients: option.text('names', 'the clients, separated by commas').default(ALL),
    kill: option.flag('stop the brokers with SIGKILL'),
    baseline: option.flag('put the consumers in zones without a broker, so that they read from the leaders'),
  },
  async run({ clients, kill, baseline }, { defer }) {
    const commands = new Map<string, readonly string[]>();
    for (const name of clients.split(',')) {
      if (!(name in consumerPrograms)) throw new UsageError(`there is no client ${name}; use ${ALL}`);
      commands.set(name, await install(`rack-${name}`, consumerPrograms[name]));
    }
    const cluster = await LocalCluster.start({
      command: [cliOf(fileURLToPath(new URL('../..', import.meta.url)))],
      nodes: [1, 2, 3].map((id) => ({ id, settings: { 'broker.rack': zoneOf(id) } })),
      listeners: ['CLIENT', 'PEER', 'KAFKA', 'HTTP'],
    });
    defer(() => cluster.dispose());
    let passed = true;
    for (const [name, command] of commands) {
      const trial = new ZoneTrial(cluster, name);
      const brokers = cluster.addresses(name === 'tidemark' ? 'CLIENT' : 'KAFKA').join(',');
      print(name);
      try {
        if (!(await measure(trial, [...command, brokers], { kill, baseline }))) passed = false;
      } catch (error) {
        print(`  ${messageOf(error)}`);
        passed = false;
      }
      for (const error of new Set(trial.totals.errors)) print(`  error: ${error}`);
      await trial.close();
    }
    return { passed };
  },
});

async function measure(
  trial: ZoneTrial,
  command: readonly string[],
  { kill, baseline }: Record<'kill' | 'baseline', boolean>,
): Promise<boolean> {
  const before = await trial.crossZoneShare(async () => {
    await trial.start(command, !baseline);
    await trial.load(pause(3_000));
  });
  const latencies = await trial.addedLatenciesMs();
  const quantile = (share: number): number => latencies[Math.floor(share * (latencies.length - 1))]!;
  const [median, p90, max] = [0.5, 0.9, 1].map((share) => quantile(share).toFixed(1));
  print(`  added latency: median ${median} ms, 90th percentile ${p90} ms, maximum ${max} ms`);
  const first = trial.totals.sent;
  await trial.load(
    trial.restartBrokers((node) => (kill ? node.kill() : node.stop())).then(() => pause(RETURN_MS)),
  );
  const after = await trial.crossZoneShare(() => trial.load(pause(3_000)));
  const percent = (share: number): string => `${(100 * share).toFixed(2)} %`;
  print(`  bytes across zones: ${percent(before)} before the restarts, ${percent(after)} after them`);
  const { sent, duplicates, errors } = trial.totals;
  const delay = (trial.longestDelayMs(first) / 1_000).toFixed(1);
  print(
    `  each consumer has all ${sent} records; ${duplicates} duplicates, ${errors.length} errors, longest delay ${delay} s`,
  );
  const isNear = Math.max(before, after) < MAX_CROSS_ZONE_SHARE && quantile(0.5) < MAX_ADDED_LATENCY_MS;
  return duplicates === 0 && errors.length === 0 && (baseline || isNear);
}
