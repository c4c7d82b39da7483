// The results of a comparison as `--json` stores them, and their Markdown table.
import { count, fixed, markdownTable, significant } from '../report.ts';
import { median, range } from '../rounds.ts';
import type { Figures } from './meter.ts';

const TITLES = {
  perSecond: 'per second',
  serverCpuUs: 'server CPU, µs',
  clientCpuUs: 'client CPU, µs',
  p50Ms: 'p50, ms',
  p99Ms: 'p99, ms',
  setupMs: 'setup, ms',
  rssMebibytes: 'RSS, MiB',
  addedRssMebibytes: 'added RSS, MiB',
} satisfies Record<keyof Figures, string>;

export interface Measurement {
  readonly system: string;
  readonly load: string;
  /** 0 is the warm-up, which counts only for the highest RSS. */
  readonly round: number;
  /** Missing if the load failed. */
  readonly figures?: Figures;
  readonly problem?: string;
}

export interface Results {
  /** Describes the machine and the options. */
  readonly setup: string;
  /** The ratios compare the first system with each of the others. */
  readonly systems: readonly string[];
  /** The loads in their order, each with the figures that the table shows. */
  readonly loads: Readonly<Record<string, readonly (keyof Figures)[]>>;
  readonly measurements: readonly Measurement[];
}

function ratio(ours: readonly number[], theirs: readonly number[]): string {
  const value = ours.length === 0 || theirs.length === 0 ? NaN : median(ours) / median(theirs);
  return Number.isFinite(value) ? fixed(value, 2) : '-';
}

export function renderResults({ setup, systems, loads, measurements }: Results): string {
  const [ours = '', ...others] = systems;
  const rows = Object.entries(loads).flatMap(([load, shown]) =>
    shown.map((figure, at) => {
      const valuesOf = (system: string): readonly number[] =>
        measurements
          .filter((each) => each.system === system && each.load === load && each.round > 0)
          .flatMap(({ figures }) => figures?.[figure] ?? []);
      return [
        at === 0 ? load : '',
        TITLES[figure],
        ...systems.map((system) => range(valuesOf(system), significant)),
        ...others.map((other) => ratio(valuesOf(ours), valuesOf(other))),
      ];
    }),
  );
  const memory = systems.map((system) => {
    const values = measurements
      .filter((each) => each.system === system)
      .flatMap(({ figures }) => figures?.rssMebibytes ?? []);
    return `${system}: ${count(values.length === 0 ? undefined : Math.max(...values))} MiB`;
  });
  const problems = measurements
    .filter(({ problem }) => problem !== undefined)
    .map(
      ({ system, load, round, problem }) => `- ${system}, ${roundName(round)}: ${load} failed: ${problem}\n`,
    );
  const rounds = Math.max(0, ...measurements.map(({ round }) => round));
  return [
    `${setup}\nRounds: ${rounds}. Medians, with the lowest and the highest in brackets. CPU time is per operation.\n`,
    markdownTable([['Load', 'Figure', ...systems, ...others.map((other) => `${ours} / ${other}`)], ...rows]),
    `Highest RSS of a server after any load. ${memory.join('; ')}.\n`,
    ...(problems.length === 0 ? [] : [problems.join('')]),
  ].join('\n');
}

export const roundName = (round: number): string => (round === 0 ? 'warm-up' : `round ${round}`);
