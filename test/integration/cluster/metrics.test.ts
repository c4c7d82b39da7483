// Checks that a running node exposes every metric that dashboards, alerts and probes use, with help text and
// type.
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { parse } from 'yaml';
import { runCommand, startServer, type ServerProcess } from '../start-server.ts';

const deployed = (path: string): Promise<string> =>
  readFile(fileURLToPath(new URL(`../../../deploy/${path}`, import.meta.url)), 'utf8');

interface Panel {
  readonly title: string;
  readonly type: string;
  readonly targets?: readonly { readonly expr: string }[];
}

/** The expressions of every panel, by title. */
async function dashboardQueries(): Promise<readonly (readonly [string, string])[]> {
  const { panels } = JSON.parse(await deployed('grafana/dashboards/tidemark.json')) as {
    panels: readonly Panel[];
  };
  return panels.flatMap(({ title, targets = [] }) => targets.map(({ expr }) => [title, expr] as const));
}

/** The expressions of every alert on a node, by name. The tests of the outbox cover the relay's alerts. */
async function alertQueries(): Promise<readonly (readonly [string, string])[]> {
  const text = await deployed('prometheus/alerts.yml');
  const { groups } = parse(text) as { groups: { name: string; rules: { alert: string; expr: string }[] }[] };
  return groups
    .filter(({ name }) => name !== 'tidemark-outbox')
    .flatMap(({ rules }) => rules.map(({ alert, expr }) => [alert, expr] as const));
}

class Page {
  readonly types = new Map<string, string>();
  readonly helps = new Set<string>();
  /** Names of metric families with at least one sample. */
  readonly sampled = new Set<string>();
  readonly #samples: string[] = [];

  constructor(text: string) {
    for (const line of text.split('\n')) {
      const [, kind, name, rest] = /^# (HELP|TYPE) (\S+) (.*)$/.exec(line) ?? [];
      if (kind === 'TYPE') this.types.set(name!, rest!);
      else if (kind === 'HELP' && rest !== '') this.helps.add(name!);
      else if (/^\w/.test(line)) this.#samples.push(/^\w+/.exec(line)![0]);
    }
    for (const sample of this.#samples) this.sampled.add(this.familyOf(sample));
  }

  /** The samples of a histogram have other names than the family. */
  familyOf(sample: string): string {
    const family = sample.replace(/_(bucket|sum|count)$/, '');
    return this.types.get(family) === 'histogram' ? family : sample;
  }
}

const metricsIn = (expr: string): readonly string[] =>
  [...expr.matchAll(/\b(?:tidemark|kafka|process|nodejs)_\w+/g)].map(([name]) => name);

/** Returns `what: metric` for each metric in the queries that the page does not contain. */
function missing(page: Page, queries: readonly (readonly [string, string])[]): readonly string[] {
  return queries.flatMap(([what, expr]) =>
    metricsIn(expr).flatMap((name) => (page.types.has(page.familyOf(name)) ? [] : [`${what}: ${name}`])),
  );
}

async function pageOf(server: ServerProcess): Promise<Page> {
  const response = await fetch(`http://${server.listeners.HTTP!}/metrics`);
  expect(response.status).to.equal(200);
  expect(response.headers.get('content-type')).to.contain('text/plain; version=0.0.4');
  return new Page(await response.text());
}

describe('metrics of a running node', () => {
  let server: ServerProcess;

  before(async () => {
    server = await startServer();
    const cli = (args: readonly string[], input?: string) => server.cli(args, input);
    expect((await cli(['topic', 'create', 'orders', '-p', '2'])).code).to.equal(0);
    expect((await cli(['produce', 'orders'], 'a\nb\n')).code).to.equal(0);
    expect((await cli(['consume', 'orders', '--from', 'start', '-e'])).code).to.equal(0);
  });
  after(() => server.dispose());

  it('have a help text and a type, and no undeclared samples', async () => {
    const page = await pageOf(server);
    expect([...page.sampled].filter((name) => !page.types.has(name))).to.deep.equal([]);
    expect([...page.types.keys()].filter((name) => !page.helps.has(name))).to.deep.equal([]);
    expect(page.types.size).to.be.greaterThan(60);
  });

  it('include everything that the dashboard and the alerts use', async () => {
    const page = await pageOf(server);
    const panels = await dashboardQueries();
    const alerts = await alertQueries();
    expect(panels.length).to.be.greaterThan(40);
    expect(alerts.length).to.be.greaterThan(20);
    expect(alerts.every(([, expr]) => /\w{4}/.test(expr))).to.equal(true);
    expect(missing(page, [...panels, ...alerts])).to.deep.equal([]);
    // Test the check itself: it must report an unknown metric.
    expect(missing(page, [['planted', 'rate(tidemark_no_such_metric_total[1m])']])).to.deep.equal([
      'planted: tidemark_no_such_metric_total',
    ]);
  });

  it('cover requests, produce stages, fsyncs and offsets, with the names of kafka_exporter', async () => {
    const response = await fetch(`http://${server.listeners.HTTP!}/metrics`);
    const text = await response.text();
    const sample = (name: string): number => {
      const found = text.split('\n').find((line) => line.startsWith(`${name} `));
      expect(found, name).not.to.equal(undefined);
      return Number(found!.slice(name.length + 1));
    };
    for (const stage of ['append', 'replicate', 'high_watermark']) {
      expect(sample(`tidemark_produce_stage_latency_seconds_count{stage="${stage}"}`)).to.be.at.least(1);
    }
    expect(sample('tidemark_log_fsync_latency_seconds_count')).to.be.at.least(1);
    const offsets = [0, 1].map((partition) =>
      sample(`kafka_topic_partition_current_offset{topic="orders",partition="${partition}"}`),
    );
    expect(offsets[0]! + offsets[1]!).to.equal(2);
    expect(sample('kafka_topic_partitions{topic="orders"}')).to.equal(2);
    expect(sample('kafka_brokers')).to.equal(1);
    expect(sample('tidemark_leader_partitions')).to.equal(2);
    expect(sample('tidemark_active_controller')).to.equal(1);
    expect(sample('tidemark_ready')).to.equal(1);
  });
});

describe('metrics.max.partitions @extended', () => {
  it('replaces partition metrics by totals above the limit', async () => {
    for (const [limit, shown] of [
      ['0', 0],
      ['2', 0],
      ['3', 1],
    ] as const) {
      const server = await startServer({ settings: { 'metrics.max.partitions': limit } });
      try {
        await runCommand(['topic', 'create', 'many', '-p', '3', '--brokers', server.address]);
        const text = await (await fetch(`http://${server.listeners.HTTP!}/metrics`)).text();
        expect(text).to.contain(`tidemark_partition_metrics_shown ${shown}\n`);
        expect(text.match(/^kafka_topic_partition_leader\{/gm)?.length ?? 0, limit).to.equal(3 * shown);
        expect(text).to.contain('tidemark_hosted_partitions 3\n');
      } finally {
        await server.dispose();
      }
    }
  });
});
