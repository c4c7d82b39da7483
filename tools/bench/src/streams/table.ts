// Formats the results of the stream benchmark as Markdown: an overview, the gains over another build, all
// figures, the warm-ups and the problems.
import { count, markdownTable, significant } from '../report.ts';
import { median, range } from '../rounds.ts';
import { baseLoad, CLIENTS, workloadTitle, type Workload } from './clients.ts';
import {
  BUILD_NAMES,
  highestRssMebibytes,
  isKafka,
  mainFigure,
  measurementsFor,
  pairingsWith,
  systemNames,
  valuesOf,
  type Figures,
  type Pairing,
  type Results,
} from './results.ts';
import { COMPARED_PASSES, isWarm, TOLERATED_RISE, warmUpSeries } from './warm-up.ts';

const TITLES = {
  recordsPerSecond: 'records/s',
  brokerCpuUs: 'broker CPU per record, µs',
  clientCpuUs: 'client CPU per record, µs',
  p50Ms: 'p50, ms',
  p99Ms: 'p99, ms',
  syncsPerSecond: 'syncs/s',
  diskBytes: 'disk bytes per record',
};
const FIGURES = Object.keys(TITLES) as (keyof typeof TITLES)[];

const names = ({ system, client }: Pairing): readonly string[] => [system, CLIENTS[client].label];
const loadTitle = (workload: Workload): string =>
  `${workloadTitle(workload)}, ${TITLES[mainFigure(workload.load)]}`;
const cell = (value: number): string => (Number.isNaN(value) ? '-' : significant(value));
const percent = (share: number | undefined): string =>
  share === undefined ? '-' : `${(100 * share).toFixed(1)} %`;

/** NaN if there is no result. */
function mainMedian(results: Results, pairing: Pairing, workload: Workload): number {
  const values = valuesOf(results, pairing, workload, mainFigure(workload.load));
  return values.length === 0 ? NaN : median(values);
}

function overview(results: Results): string {
  const workloads = results.workloads.filter(({ load }) => baseLoad(load) === load);
  const rows = results.pairings.map((pairing) => [
    ...names(pairing),
    results.durableSystems.includes(pairing.system) ? 'yes' : 'no',
    ...workloads.map((workload) => cell(mainMedian(results, pairing, workload))),
  ]);
  return markdownTable([
    ['Server', 'Client', 'Survives a power failure', ...workloads.map(loadTitle)],
    ...rows,
  ]);
}

function details(results: Results): readonly string[] {
  const kafka = systemNames(results).filter(isKafka);
  const rows = results.workloads.flatMap((workload) =>
    pairingsWith(results, workload.load).map((pairing, at) => [
      at === 0 ? workloadTitle(workload) : '',
      ...names(pairing),
      ...FIGURES.map((figure) => range(valuesOf(results, pairing, workload, figure), significant)),
      ...[pairing.system, ...kafka].map((system) =>
        cell(
          mainMedian(results, pairing, workload) /
            mainMedian(
              results,
              { system, client: 'franz-go' },
              { ...workload, load: baseLoad(workload.load) },
            ),
        ),
      ),
    ]),
  );
  const ratios = ["Kafka's protocol", ...kafka].map((name) => `ratio to ${name}`);
  return [
    markdownTable([['Load', 'Server', 'Client', ...Object.values(TITLES), ...ratios], ...rows]),
    'Ratios divide the figure of the first table by that of franz-go, on the same server or on Apache Kafka.',
    'Syncs are those of the busiest broker. Disk bytes are what the block device wrote, for each record and broker.\n',
  ];
}

/** Divides the figures of the same round, because the speed of a machine changes between rounds. */
function ratiosByRound(
  results: Results,
  own: Pairing,
  before: Pairing,
  workload: Workload,
  figure: keyof Figures,
): readonly number[] {
  const earlier = measurementsFor(results, before, workload);
  return measurementsFor(results, own, workload).flatMap(({ round, figures }) => {
    const [value, base] = [
      figures?.[figure],
      earlier.find((each) => each.round === round)?.figures?.[figure],
    ];
    return round === 0 || value === undefined || base === undefined ? [] : value / base;
  });
}

/** Compares this build with that of `--before`. */
function gains(results: Results): readonly string[] {
  const middle = (values: readonly number[]): string => (values.length === 0 ? '-' : cell(median(values)));
  const rows = results.workloads.flatMap((workload) =>
    pairingsWith(results, workload.load)
      .filter(({ system }) => system.startsWith(BUILD_NAMES.before))
      .map((before) => {
        const own = { ...before, system: before.system.replace(BUILD_NAMES.before, BUILD_NAMES.own) };
        const ratios = (figure: keyof Figures) => ratiosByRound(results, own, before, workload, figure);
        const both = (figure: keyof Figures): string =>
          [own, before].map((pairing) => middle(valuesOf(results, pairing, workload, figure))).join(' / ');
        const main = mainFigure(workload.load);
        return [
          loadTitle(workload),
          ...names(own),
          both(main),
          middle(ratios(main)),
          ratios(main).map(cell).join(' '),
          both('syncsPerSecond'),
          both('diskBytes'),
          middle(ratios('diskBytes')),
        ];
      }),
  );
  if (rows.length === 0) return [];
  const titles = [
    'now / before',
    'ratio',
    'ratio in each round',
    TITLES.syncsPerSecond,
    TITLES.diskBytes,
    'ratio of bytes',
  ];
  return [
    'Compared with the build before. Each ratio is the median of the ratios in the rounds.\n',
    markdownTable([['Load', 'Server', 'Client', ...titles], ...rows]),
  ];
}

function warmUp(results: Results, system: string): readonly string[] {
  const series = warmUpSeries(results, system);
  if (series.every(({ rates }) => rates.length === 0)) return [];
  const verdict = isWarm(results, system)
    ? `no rate rose by more than ${100 * TOLERATED_RISE} % any more`
    : 'it reached its time limit, so the rates may still have been rising';
  const rows = series.map(({ pairing, workload, rates, rise, laterRise }) => [
    workloadTitle(workload),
    rates.map(count).join(' '),
    percent(rise),
    valuesOf(results, pairing, workload, 'recordsPerSecond').map(count).join(' '),
    percent(laterRise),
  ]);
  const rise = `last ${COMPARED_PASSES} over the ${COMPARED_PASSES} before`;
  return [
    `Warm-up of ${system}, ${count(results.warmSeconds[system])} s: ${verdict}.\n`,
    markdownTable([
      ['Load', 'records/s in each pass', rise, 'in each round', 'rounds over the last passes'],
      ...rows,
    ]),
  ];
}

export function renderStreams(results: Results): string {
  const { setup, measurements } = results;
  const systems = systemNames(results);
  const rounds = systems.map((system) =>
    Math.max(0, ...measurements.filter((each) => each.system === system).map(({ round }) => round)),
  );
  const memory = systems.map((system) => `${system}: ${count(highestRssMebibytes(results, system))} MiB`);
  const problems = measurements
    .filter(({ problem }) => problem !== undefined)
    .map(({ system, client, round, figures, problem, ...workload }) => {
      const verdict = figures === undefined ? 'failed' : 'completed, but afterwards';
      return `- ${system}, ${client}, ${round === 0 ? 'warm-up' : `round ${round}`}: ${workloadTitle(workload)} ${verdict}: ${problem}\n`;
    });
  return [
    `${setup}\nRounds: ${[...new Set(rounds)].join(' or ')}. Medians, with the lowest and the highest in brackets. LOAD@N ran on N partitions.\n`,
    overview(results),
    ...gains(results),
    ...details(results),
    `Highest RSS of a broker after any load. ${memory.join('; ')}.\n`,
    ...systems.flatMap((system) => warmUp(results, system)),
    ...(problems.length === 0 ? [] : [problems.join('')]),
  ].join('\n');
}
