// Formats the results of the stream benchmark as Markdown: one table, followed by the problems.
import { count, markdownTable, significant } from '../report.ts';
import { range } from '../rounds.ts';
import { highestRssMebibytes, valuesOf, type Results } from './results.ts';

const COLUMNS = [
  ['recordsPerSecond', 'Records per second'],
  ['brokerCpuUs', 'Broker CPU per record, µs'],
  ['clientCpuUs', 'Client CPU per record, µs'],
  ['p50Ms', 'p50, ms'],
  ['p99Ms', 'p99, ms'],
] as const;

export function renderStreams(results: Results): string {
  const { setup, systems, loads, measurements } = results;
  const rows = loads.flatMap((load) =>
    systems.map((system, at) => [
      at === 0 ? load : '',
      system,
      ...COLUMNS.map(([figure]) => range(valuesOf(results, system, load, figure), significant)),
    ]),
  );
  const rounds = systems.map((system) =>
    Math.max(0, ...measurements.filter((each) => each.system === system).map(({ round }) => round)),
  );
  const memory = systems.map((system) => `${system}: ${count(highestRssMebibytes(results, system))} MiB`);
  const problems = measurements
    .filter(({ problem }) => problem !== undefined)
    .map(({ system, load, round, figures, problem }) => {
      const verdict = figures === undefined ? 'failed' : 'completed, but afterwards';
      return `- ${system}, ${round === 0 ? 'warm-up' : `round ${round}`}: ${load} ${verdict}: ${problem}\n`;
    });
  return [
    `${setup}\nRounds: ${[...new Set(rounds)].join(' or ')}. Medians, with the lowest and the highest in brackets.\n`,
    markdownTable([['Load', 'System', ...COLUMNS.map(([, title]) => title)], ...rows]),
    `Highest RSS of a broker after any load. ${memory.join('; ')}.\n`,
    ...(problems.length === 0 ? [] : [problems.join('')]),
  ].join('\n');
}
