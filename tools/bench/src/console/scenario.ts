// Measures the web console of a cluster with many topics and groups: how soon its pages appear, and how much
// CPU time the brokers need for it.
import { setTimeout as delay } from 'node:timers/promises';
import { Admin } from '@tidemark/client/admin';
import {
  defineScenario,
  option,
  print,
  processUsage,
  progress,
  requirePrograms,
  type OptionValues,
  type RunContext,
} from '@tidemark/harness';
import { LocalCluster, type ListenerName, type NodeSpec } from '@tidemark/launcher';
import type { Page } from 'playwright-core';
import { alignedTable, count, fixed } from '../report.ts';
import { median } from '../rounds.ts';
import { CLI, PROCESS_OPTIONS } from '../tidemark-system.ts';
import { fillCluster } from './cluster-content.ts';
import { launchBrowser, loadConsole, menuPages, visit } from './console-tab.ts';

const OPTIONS = {
  topics: option.positive('topics with one partition each').default(5_000),
  groups: option.positive('groups, of which one in 20 is a queue').default(1_000),
  brokers: option.positive('number of brokers').default(3),
  replicas: option.positive('replication factor of the topics').default(1),
  seconds: option
    .positive('minimum duration of each CPU measurement; brokers have work that recurs every minute')
    .default(60),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'How fast the web console is with thousands of topics, and what it costs the brokers',
  options: OPTIONS,
  run,
});

const WATCHED_PAGES = ['overview', 'topics', 'queues', 'groups'];
const REPEATED_VISITS = 3;
const READY_TIMEOUT_MS = 120_000;
const SETTLE_MS = 10_000;

async function run(options: Options, { defer, folder }: RunContext): Promise<void> {
  requirePrograms('chromium');
  const start = async (nodes: number | readonly NodeSpec[], listeners: readonly ListenerName[]) => {
    const settings = { 'logging.level': 'warn', 'flush.policy': 'os' };
    const started = await LocalCluster.start({
      ...PROCESS_OPTIONS,
      timeoutMs: READY_TIMEOUT_MS,
      command: [CLI],
      directory: folder,
      nodes,
      listeners,
      settings,
    });
    defer(() => started.dispose());
    return started;
  };
  const cpuRows: string[][] = [];
  const measure = async (state: string, cluster: LocalCluster, tab?: Page): Promise<void> => {
    const percents = (await cpuPercents(cluster, options.seconds, tab)).map((each) => fixed(each, 1));
    progress(`${state}: ${percents.join(', ')} %`);
    cpuRows.push([state, ...percents]);
  };

  progress(`creating ${count(options.topics)} topics and ${count(options.groups)} groups`);
  const enabled = await start(options.brokers, ['CLIENT', 'PEER', 'CONSOLE']);
  await fillCluster(enabled.addresses(), options);
  await settle(enabled);
  await measure('unused, new topics', enabled);

  const browser = await launchBrowser();
  defer(() => browser.close());
  const tab = await browser.newPage();
  print(`First page: ${count(await loadConsole(tab, enabled.addresses('CONSOLE')[0]!))} bytes transferred\n`);
  print(await pageTable(tab));
  for (const name of WATCHED_PAGES) {
    await visit(tab, name);
    await measure(`${name} open`, enabled, tab);
  }
  await tab.close();
  await measure('unused', enabled);

  await enabled.dispose();
  const disabled = await start(
    enabled.nodes.map(({ id, ports }) => ({ id, ports })),
    ['CLIENT', 'PEER'],
  );
  await settle(disabled);
  await measure('disabled', disabled);
  print(alignedTable([['CONSOLE', ...enabled.nodes.map(({ id }) => `BROKER-${id}-CPU-%`)], ...cpuRows]));
  print('Broker 1 serves the browser. 100 % is one core.');
}

/** Waits until all replicas are in sync and all groups are loaded, and spreads the leaders. */
async function settle(cluster: LocalCluster): Promise<void> {
  const admin = new Admin({ brokers: cluster.addresses() });
  const deadline = AbortSignal.timeout(READY_TIMEOUT_MS);
  try {
    while (
      (await admin.cluster.describe()).underReplicatedPartitionCount > 0 ||
      (await admin.groups.list()).incomplete.length > 0
    ) {
      if (deadline.aborted) throw new Error(`the cluster is not healthy after ${READY_TIMEOUT_MS / 1_000} s`);
      await delay(500);
    }
    await admin.cluster.electLeaders('preferred');
  } finally {
    await admin.close();
  }
  await delay(SETTLE_MS);
}

/** With a `tab` that has just loaded, it ends after a refresh, so that it covers whole periods. */
async function cpuPercents({ nodes }: LocalCluster, seconds: number, tab?: Page): Promise<readonly number[]> {
  const used = () => nodes.map(({ pid }) => processUsage(pid).cpuSeconds);
  const [before, startMs] = [used(), performance.now()];
  await delay(seconds * 1_000);
  await tab?.waitForEvent('requestfinished', { timeout: READY_TIMEOUT_MS });
  const elapsedSeconds = (performance.now() - startMs) / 1_000;
  return used().map((after, at) => (100 * (after - before[at]!)) / elapsedSeconds);
}

async function pageTable(tab: Page): Promise<string> {
  const lines = [['PAGE', 'ROWS', 'FIRST-MS', 'AGAIN-MS', 'ERROR']];
  for (const name of await menuPages(tab)) {
    const first = await visit(tab, name);
    const later = [];
    for (let round = 0; round < REPEATED_VISITS; round++) later.push(await visit(tab, name));
    const error = [first, ...later].find((each) => each.error !== '')?.error ?? '';
    lines.push([
      name,
      count(first.rows),
      count(first.timeMs),
      count(median(later.map(({ timeMs }) => timeMs))),
      error,
    ]);
  }
  return alignedTable(lines);
}
