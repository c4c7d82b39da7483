// `make suite NAME=monitoring`: a real Prometheus scrapes three real servers under load and evaluates the
// alerts. Every query of every dashboard panel must return data, and a rolling restart must fire no alert.
// Then a node is killed: the corresponding alerts must fire, and must resolve when it is back. Requires
// `prometheus` and `promtool` (Debian package: prometheus), otherwise the test is skipped.
import { spawn } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { clearInterval, setInterval } from 'node:timers';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { connect, Consumer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { defineScenario, requirePrograms } from '@tidemark/harness';
import { cliOf, freePorts, LocalCluster } from '@tidemark/launcher';
import { Load, readAll } from '../compose/load.js';
import { pause, REPOSITORY, run, say, step, until } from '../compose/steps.js';

const deployed = (path) => fileURLToPath(new URL(`../../../deploy/${path}`, import.meta.url));
const TOPIC = 'orders';
const PARTITIONS = 6;
const PER_SECOND = 1_000;
const SCRAPE_SECONDS = 1;
/** Rates cover one minute. `increase` over a shorter time returns data, too, but only for that time. */
const WATCH_MS = 45_000;
/** Alerts that a dead broker must trigger within 90 seconds with the durations in the rules. */
const EXPECTED = ['TidemarkNodeDown', 'TidemarkBrokerFenced'];
const ALERT_FOR = '20s';

export const scenario = defineScenario({
  summary: 'The dashboard and the alerts, with three servers (needs Prometheus)',
  options: {},
  run: testMonitoring,
});

async function testMonitoring(_values, { folder, signal: stop, defer }) {
  requirePrograms('prometheus', 'promtool');
  const [prometheusPort] = await freePorts(1);
  // Only a cluster with a bucket reports the age of its backup.
  const bucket = join(folder, 'bucket');
  mkdirSync(bucket);
  const { nodes } = await LocalCluster.create({
    command: [cliOf(REPOSITORY)],
    nodes: 3,
    listeners: ['CLIENT', 'PEER', 'HTTP'],
    settings: {
      'logging.level': 'error',
      'offsets.topic.num.partitions': '3',
      'remote.log.storage.url': pathToFileURL(bucket).href,
    },
  });
  let load;
  let group;
  let application;

  async function send(path, parameters = {}) {
    const url = `http://127.0.0.1:${prometheusPort}/api/v1/${path}?${new URLSearchParams(parameters)}`;
    const response = await (await fetch(url, { signal: stop })).json();
    if (response.status !== 'success') throw new Error(`${path}: ${response.error}`);
    return response.data;
  }

  const firing = async () => {
    const { alerts } = await send('alerts');
    return alerts.filter(({ state }) => state === 'firing').map(({ labels }) => labels.alertname);
  };

  await step('promtool: check rules and configuration', 30_000, stop, async (signal) => {
    const { stdout } = await run(['promtool', 'check', 'rules', deployed('prometheus/alerts.yml')], {
      signal,
    });
    await run(['promtool', 'test', 'rules', deployed('prometheus/alerts.test.yml')], { signal });
    await run(['promtool', 'check', 'config', '--syntax-only', deployed('prometheus/prometheus.yml')], {
      signal,
    });
    return /\d+ rules found/.exec(stdout)?.[0];
  });
  await step('three servers', 60_000, stop, () =>
    Promise.all(nodes.map((node) => node.start())).then(() => undefined),
  );
  await step('promtool: check the metrics of each node', 30_000, stop, async (signal) => {
    for (const { listeners } of nodes) {
      const page = await (await fetch(`http://${listeners.HTTP}/metrics`, { signal })).text();
      // kafka_exporter exposes two sums over a topic as gauges, but promtool reserves their names for
      // histograms.
      const lines = page.split('\n').filter((line) => !/kafka_consumergroup_\w+_sum\b/.test(line));
      await run(['promtool', 'check', 'metrics'], { signal, input: lines.join('\n') });
    }
  });
  await step('start a producer, a consumer and Prometheus', 60_000, stop, async (signal) => {
    const brokers = nodes.map(({ address }) => address);
    const admin = new Admin({ brokers });
    await admin.topics.createMany([{ name: TOPIC, partitions: PARTITIONS, replicationFactor: 3 }]);
    await admin.close();
    load = new Load(brokers, TOPIC, PER_SECOND);
    group = new Consumer({ brokers, groupId: 'watchers', config: { 'auto.commit.interval.ms': 1_000 } });
    group.subscribe([TOPIC]);
    application = startApplication(brokers);
    writeFileSync(join(folder, 'alerts.yml'), hastyRules());
    const targets = nodes.map(({ listeners }) => `'${listeners.HTTP}'`);
    writeFileSync(
      join(folder, 'prometheus.yml'),
      `global: { scrape_interval: ${SCRAPE_SECONDS}s, evaluation_interval: 1s }
rule_files: [alerts.yml]
scrape_configs:
  - job_name: tidemark
    static_configs: [{ targets: [${targets}] }]
`,
    );
    const prometheus = spawn(
      'prometheus',
      [
        `--config.file=${join(folder, 'prometheus.yml')}`,
        `--storage.tsdb.path=${join(folder, 'tsdb')}`,
        `--web.listen-address=127.0.0.1:${prometheusPort}`,
        '--log.level=error',
      ],
      { stdio: ['ignore', 'ignore', 'inherit'] },
    );
    defer(() => prometheus.kill('SIGKILL'));
    await until('three targets are up', signal, async () => {
      const { activeTargets } = await send('targets');
      return activeTargets.filter(({ health }) => health === 'up').length === 3;
    });
  });
  await step(`collect metrics for ${WATCH_MS / 1_000} s`, WATCH_MS + 60_000, stop, async (signal) => {
    const endMs = Date.now() + WATCH_MS;
    const brokers = nodes.map(({ address }) => address);
    let read = 0;
    const reading = (async () => {
      while (Date.now() < endMs) read += (await group.poll({ timeoutMs: 500 })).length;
    })();
    while (Date.now() < endMs) {
      await readAll(brokers, TOPIC, PARTITIONS);
      await pause(2_000, signal);
    }
    await reading;
    return `${load.acknowledged.size} records acknowledged, ${load.errors.length} errors, ${read} read by a group`;
  });
  await step('check that every query of every panel has data', 60_000, stop, async () => {
    const { panels } = JSON.parse(readFileSync(deployed('grafana/dashboards/tidemark.json'), 'utf8'));
    const empty = [];
    let count = 0;
    for (const { title, targets = [] } of panels) {
      for (const { expr } of targets) {
        const { result } = await send('query', { query: expr.replaceAll('$instance', '.*') });
        const values = result.map(({ value }) => Number(value[1])).filter((value) => !Number.isNaN(value));
        const shown = `${values.length} series, ${Math.min(...values).toPrecision(3)} to ${Math.max(...values).toPrecision(3)}`;
        say(`    ${title.padEnd(34)} ${values.length === 0 ? 'NO DATA' : shown}`);
        if (values.length === 0) empty.push(`${title}: ${expr}`);
        count++;
      }
    }
    if (empty.length > 0) throw new Error(`no data for ${empty.join('; ')}`);
    return `${count} queries of ${panels.filter(({ type }) => type !== 'row').length} panels`;
  });
  await group.close();
  await step('check that all alerts are evaluated and none fires', 60_000, stop, async () => {
    const { groups } = await send('rules');
    const rules = groups.flatMap((group) => group.rules);
    const wrong = rules.filter(({ health }) => health !== 'ok');
    if (wrong.length > 0) throw new Error(`${wrong[0].name}: ${wrong[0].lastError}`);
    const names = await firing();
    if (names.length > 0) throw new Error(`${names.join(', ')} fired on a healthy cluster`);
    return `${rules.length} rules`;
  });
  await step(
    'restart each node, check that no alert fires or stays pending',
    300_000,
    stop,
    async (signal) => {
      for (const node of nodes) {
        await node.stop();
        await node.start();
        await until(
          'the node is ready',
          signal,
          async () => (await fetch(`http://${node.listeners.HTTP}/readyz`, { signal })).ok,
        );
        await pause(2_000 * SCRAPE_SECONDS, signal);
      }
      // A pending alert would fire later. The forecast for the disk depends on other programs on this
      // machine.
      await until('no alert is pending', signal, async () =>
        (await send('alerts')).alerts.every(({ labels }) => labels.alertname === 'TidemarkDiskFills'),
      );
      for (const series of ['ALERTS{alertstate="firing"}', 'tidemark_isr_unplanned_shrinks_total']) {
        const { result } = await send('query', { query: `max_over_time(${series}[10m]) > 0` });
        if (result.length > 0) throw new Error(`the restart has caused ${series}: ${JSON.stringify(result)}`);
      }
    },
  );
  await application.close();
  await step('kill node 3, wait for its alerts', 120_000, stop, async (signal) => {
    await nodes[2].kill();
    await until(`${EXPECTED.join(' and ')} fire`, signal, async () => {
      const names = await firing();
      return EXPECTED.every((name) => names.includes(name));
    });
    return (await firing()).join(', ');
  });
  await step('restart node 3, wait until no alert fires', 120_000, stop, async (signal) => {
    await nodes[2].start();
    await until('no alert fires', signal, async () => (await firing()).length === 0);
    const { result } = await send('query', {
      query: 'sum(increase(tidemark_isr_shrinks_total[5m])) + sum(increase(tidemark_isr_expands_total[5m]))',
    });
    const changes = Number(result[0]?.value[1] ?? 0);
    if (!(changes > 0)) throw new Error('the metrics show no ISR changes');
    return `${Math.round(changes)} ISR changes`;
  });
  await load.stop();
  if (load.errors.length > 0) throw new Error(`the producer got ${load.errors[0]}`);
  return { passed: true };
}

/** Uses a queue and transactions, so that their panels have data. */
function startApplication(brokers) {
  const onError = (error) => say(`    application: ${error.message}`);
  const tidemark = connect(brokers, { onError });
  const mails = tidemark.queue('mails');
  mails.process(() => undefined);
  const timer = setInterval(
    () => tidemark.transaction((transaction) => mails.add('mail', { transaction })).catch(onError),
    500,
  );
  timer.unref();
  return {
    close() {
      clearInterval(timer);
      return tidemark.close();
    },
  };
}

/** The alert rules with shorter durations, to speed up the test. */
function hastyRules() {
  const rules = readFileSync(deployed('prometheus/alerts.yml'), 'utf8');
  return rules.replaceAll(/^( +)for: (?:30s|1m|2m)$/gm, `$1for: ${ALERT_FOR}`);
}
