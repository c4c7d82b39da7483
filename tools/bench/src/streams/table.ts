// Formats the results of the stream benchmark as Markdown: an overview, all figures, the warm-ups and the
// problems.
import { count, markdownTable, significant } from '../report.ts';
import { median, range } from '../rounds.ts';
import { baseLoad, CLIENTS, type Load } from './clients.ts';
import {
  highestRssMebibytes,
  isKafka,
  mainFigure,
  pairingsWith,
  systemNames,
  valuesOf,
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
};
const FIGURES = Object.keys(TITLES) as (keyof typeof TITLES)[];

const names = ({ system, client }: Pairing): readonly string[] => [system, CLIENTS[client].label];
const loadTitle = (load: Load): string => `${load}, ${TITLES[mainFigure(load)]}`;
const cell = (value: number): string => (Number.isNaN(value) ? '-' : significant(value));
const percent = (share: number | undefined): string =>
  share === undefined ? '-' : `${(100 * share).toFixed(1)} %`;

/** NaN if there is no result. */
function mainMedian(results: Results, pairing: Pairing, load: Load): number {
  const values = valuesOf(results, pairing, load, mainFigure(load));
  return values.length === 0 ? NaN : median(values);
}

function overview(results: Results): string {
  const loads = results.loads.filter((load) => baseLoad(load) === load);
  const rows = results.pairings.map((pairing) => [
    ...names(pairing),
    ...loads.map((load) => cell(mainMedian(results, pairing, load))),
  ]);
  return markdownTable([['Server', 'Client', ...loads.map(loadTitle)], ...rows]);
}

function details(results: Results): readonly string[] {
  const kafka = systemNames(results).filter(isKafka);
  const rows = results.loads.flatMap((load) =>
    pairingsWith(results, load).map((pairing, at) => [
      at === 0 ? load : '',
      ...names(pairing),
      ...FIGURES.map((figure) => range(valuesOf(results, pairing, load, figure), significant)),
      ...[pairing.system, ...kafka].map((system) =>
        cell(
          mainMedian(results, pairing, load) /
            mainMedian(results, { system, client: 'franz-go' }, baseLoad(load)),
        ),
      ),
    ]),
  );
  const ratios = ["Kafka's protocol", ...kafka].map((name) => `ratio to ${name}`);
  return [
    markdownTable([['Load', 'Server', 'Client', ...Object.values(TITLES), ...ratios], ...rows]),
    'Ratios divide the figure of the first table by that of franz-go, on the same server or on Apache Kafka.\n',
  ];
}

function warmUp(results: Results, system: string): readonly string[] {
  const series = warmUpSeries(results, system);
  if (series.every(({ rates }) => rates.length === 0)) return [];
  const verdict = isWarm(results, system)
    ? `no rate rose by more than ${100 * TOLERATED_RISE} % any more`
    : 'it reached its time limit, so the rates may still have been rising';
  const rows = series.map(({ pairing, load, rates, rise, laterRise }) => [
    load,
    rates.map(count).join(' '),
    percent(rise),
    valuesOf(results, pairing, load, 'recordsPerSecond').map(count).join(' '),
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
    .map(({ system, client, load, round, figures, problem }) => {
      const verdict = figures === undefined ? 'failed' : 'completed, but afterwards';
      return `- ${system}, ${client}, ${round === 0 ? 'warm-up' : `round ${round}`}: ${load} ${verdict}: ${problem}\n`;
    });
  return [
    `${setup}\nRounds: ${[...new Set(rounds)].join(' or ')}. Medians, with the lowest and the highest in brackets.\n`,
    overview(results),
    ...details(results),
    `Highest RSS of a broker after any load. ${memory.join('; ')}.\n`,
    ...systems.flatMap((system) => warmUp(results, system)),
    ...(problems.length === 0 ? [] : [problems.join('')]),
  ].join('\n');
}
