// Options and reports of the benchmarks of the client and of transactions.
import { expect } from 'chai';
import {
  CLIENT_OPTIONS,
  matrixOf,
  parseLoad,
  renderReport,
  renderRounds,
  renderTransactions,
  type CellResult,
} from '@tidemark/bench';
import { parseOptions, processUsage } from '@tidemark/harness';
import { needs } from '../../../test/requirements.ts';

const cells = (args: readonly string[]) => matrixOf(parseOptions(CLIENT_OPTIONS, args));

describe('benchmark comparison', () => {
  const speed = { recordsPerSecond: 2_000, megabytesPerSecond: 0.2 };

  it('has a cell per combination, with the same amount of data', () => {
    const matrix = cells(['--megabytes', '10']);
    expect(matrix).to.have.length(16);
    expect(new Set(matrix.map((cell) => JSON.stringify(cell)))).to.have.length(16);
    expect(matrix.find(({ sizeBytes }) => sizeBytes === 100)!.records).to.equal(100_000);
    expect(matrix.find(({ sizeBytes }) => sizeBytes === 1_024)!.records).to.equal(9_766);
    const cluster = cells(['--brokers', '3', '--rates', '2000', '--sizes', '100']);
    expect(cluster).not.to.have.length(0);
    expect(cluster.every(({ replicas }) => replicas === 3)).to.equal(true);
    expect(cluster.filter(({ rate }) => rate === 2_000)).to.have.length(cluster.length / 2);
    expect(cluster.find(({ rate }) => rate === 2_000)!.records).to.equal(30_000);
  });

  it('rejects invalid options', () => {
    expect(() => cells(['--sizes', 'big'])).to.throw('"big" is not a positive integer');
    expect(() => cells(['--acks', '2'])).to.throw('not one of 1, all');
    expect(() => cells(['--replicas', '3'])).to.throw('only 1 brokers');
  });

  it('measures CPU time and memory of a process @extended', function () {
    needs(this, 'linux', process.platform === 'linux');
    const { cpuSeconds, rssBytes } = processUsage(process.pid);
    expect(cpuSeconds).to.be.greaterThan(0);
    expect(rssBytes).to.be.closeTo(process.memoryUsage().rss, 64 * 1_048_576);
  });

  it('shows the median and the range of several rounds', () => {
    const [cell] = cells(['--sizes', '100', '--rates', '2000']).slice(1);
    const results = [5, 1, 2, undefined].map((p50Ms): CellResult => ({
      system: 'tidemark',
      cell: cell!,
      produce: p50Ms === undefined ? undefined : { ...speed, p50Ms, p99Ms: 10 * p50Ms, p999Ms: 99 },
      consume: undefined,
      cpuSecondsPerGb: p50Ms && 1_000 * p50Ms,
      cpuPercentProducing: 1,
      cpuPercentIdle: undefined,
      rssIdleBytes: 1_048_576,
      rssLoadedBytes: 2_097_152,
      problem: p50Ms === undefined ? 'timed out' : undefined,
    }));
    const row = renderRounds(results).split('\n')[1]!.split(/ {2,}/);
    expect(row.slice(4)).to.deep.equal([
      '2000',
      'tidemark',
      '2,000 (2,000-2,000)',
      '2.0 (1.0-5.0)',
      '20.0 (10.0-50.0)',
      '200.0 (100.0-500.0)',
      '2M (2M-2M)',
      '1',
    ]);
  });

  it('shows results and the reasons for missing ones', () => {
    const cell = {
      partitions: 1,
      sizeBytes: 100,
      acks: 'all',
      flush: 'ack',
      replicas: 3,
      rate: undefined,
      records: 5,
    } as const;
    const result: CellResult = {
      system: 'tidemark',
      cell,
      produce: { recordsPerSecond: 123_456.7, megabytesPerSecond: 12.34, p50Ms: 1.25, p99Ms: 2, p999Ms: 3 },
      consume: undefined,
      cpuSecondsPerGb: undefined,
      cpuPercentProducing: 12.34,
      cpuPercentIdle: 0.5,
      rssIdleBytes: 1_048_576,
      rssLoadedBytes: 2_097_152,
      problem: 'timed out',
    };
    const [headers, row] = renderReport([result]).split('\n');
    expect(headers).to.match(/^PARTITIONS +RF +SIZE +ACKS +FLUSH +RATE +SYSTEM/);
    expect(row!.split(/ {2,}/)).to.deep.equal([
      '1',
      '3',
      '100',
      'all',
      'ack',
      'full',
      'tidemark',
      '123,457',
      '12.3',
      '1.3',
      '2.0',
      '3.0',
      '-',
      '-',
      '-',
      '12.3',
      '0.5',
      '1M',
      '2M',
      'timed out',
    ]);
  });
});

describe('comparison of transactions', () => {
  const line = (transactional: boolean, perSecond: number): string =>
    JSON.stringify({
      transactional,
      records: 10,
      perSecond,
      endP50Ms: 2,
      endP99Ms: 9,
      visibleP50Ms: 3,
      visibleP99Ms: 12,
    });

  it('shows medians, and the overhead over the same records without a transaction', () => {
    const rounds = [100, 300, 200].flatMap((perSecond) =>
      parseLoad('tidemark', `a warning\n${line(true, perSecond)}\n${line(false, 500)}\n`),
    );
    const [, row] = renderTransactions(rounds).split('\n');
    expect(row!.split(/ {2,}/).slice(0, 5)).to.deep.equal([
      ...['10', 'tidemark', '200 (100-300)', '500 (500-500)', '2.5x'],
    ]);
  });

  it('is rejected without a result', () => {
    expect(() => parseLoad('kafka', 'TimeoutException\n')).to.throw('printed no measurements');
  });
});
