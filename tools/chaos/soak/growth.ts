// Decides whether a figure of a soak test keeps growing.
//
// A healthy figure is not constant. It rises while caches and retention periods fill, follows the sawtooth of
// compaction, and dips for minutes after a fault has slowed the writers. Only a leak rises by more than that
// noise again and again. So the rules compare the medians of long periods, and need two significant rises in
// a row.
import { FIGURES, seriesNames, type Figure, type Sample } from './figures.ts';

/**
 * The bucket fills last: it keeps records for 10 minutes, and rolling and deleting them take a minute each.
 */
export const WARM_UP_MINUTES = 15;
/** In a shorter run, the periods would be too short for their medians to smooth out the faults. */
export const MIN_MINUTES = 40;
/**
 * The fraction of a figure's noise that counts as a rise between the long periods, whose medians vary less.
 */
const LONG_PERIOD_NOISE = 0.75;

/** The default time after which the faults repeat. */
export const ROUND_MINUTES = 30;

/** The low point of a round is taken from this last part of it, in which each sample follows a collection. */
export const COLLECTED_PART = 1 / 20;

type Point = readonly [minute: number, value: number];

/** Describes each series that grows, or that has too few samples for a decision. */
export function findGrowth(samples: readonly Sample[], sparedSeries: string, figures = FIGURES): string[] {
  const endMinute = samples.at(-1)?.minute ?? 0;
  return Object.entries(figures).flatMap(([name, figure]) => {
    if (figure.noise === undefined && figure.max === undefined) return [];
    const allSeries = figure.isOfProcess ? [sparedSeries] : seriesNames(samples, name);
    if (allSeries.length === 0) return [`${figure.title}: was not measured`];
    return allSeries.flatMap((series) => {
      const finding = judge(pointsOf(samples, name, series), endMinute, figure);
      return finding === undefined ? [] : [`${figure.title}, ${series}: ${finding}`];
    });
  });
}

export const pointsOf = (samples: readonly Sample[], figure: string, series: string): Point[] =>
  samples.flatMap(({ minute, values }): Point[] => {
    const value = values[figure]?.[series];
    return value === undefined ? [] : [[minute, value]];
  });

/**
 * Compares the last round with the one an hour before. The RSS swings by a quarter between two garbage
 * collections, so `rise` is that of the low points at the ends of these rounds.
 * Returns undefined for a run of less than two hours.
 */
export function lastHourOf(
  points: readonly Point[],
  endMinute: number,
): { readonly rise: number; readonly text: string } | undefined {
  if (Math.round(endMinute) < 120) return undefined;
  const roundTo = (minute: number): number[] => sortedValues(points, minute - ROUND_MINUTES, minute);
  const [before, after] = [roundTo(endMinute - 60), roundTo(endMinute)];
  const lowAt = (minute: number): number =>
    sortedValues(points, minute - COLLECTED_PART * ROUND_MINUTES, minute)[0] ?? NaN;
  const [from, to] = [lowAt(endMinute - 60), lowAt(endMinute)];
  const rise = to / from - 1;
  const percent = `${rise < 0 ? '' : '+'}${(100 * rise).toFixed(1)} %`;
  const change = (pick: (values: number[]) => number | undefined): string =>
    [before, after].map((values) => pick(values)?.toFixed(1)).join(' to ');
  const others = `median ${change(medianOf)}, peak ${change((values) => values.at(-1))}`;
  return {
    rise,
    text: `low point ${from.toFixed(1)} to ${to.toFixed(1)} in the last hour (${percent}), ${others}`,
  };
}

function judge(
  points: readonly Point[],
  endMinute: number,
  { noise, settling = 0, max = Infinity, maxHourlyRise }: Figure,
): string | undefined {
  const settled = points.map(([minute, value]): Point => [
    minute,
    Number((value - settling * Math.log2(minute / WARM_UP_MINUTES)).toFixed(2)),
  ]);
  const whole = mediansOfThirds(settled, WARM_UP_MINUTES, endMinute);
  const late = mediansOfThirds(settled, endMinute / 2, endMinute);
  // The sampler reports 0 for a metric or folder that it does not find.
  if ([...whole, ...late].some(Number.isNaN) || points.every(([, value]) => value === 0))
    return 'was not measured';
  if (late[2] > max) return `${late[2]} is above ${max}`;
  if (maxHourlyRise !== undefined) {
    const lastHour = lastHourOf(points, endMinute);
    if (lastHour !== undefined && !(lastHour.rise < maxHourlyRise)) return lastHour.text;
  }
  if (noise === undefined) return undefined;
  const allowed = Math.max(noise[0], noise[1] * whole[0]);
  if (risesTwice(whole, LONG_PERIOD_NOISE * allowed)) return `rises after the warm-up: ${whole.join(', ')}`;
  // A fault can start a leak late in the run. Unlike the recovery from a dip, a leak passes the earlier
  // level.
  if (risesTwice(late, allowed) && late[2] > whole[0] + allowed)
    return `rises in the second half: ${late.join(', ')}`;
  return undefined;
}

type Thirds = readonly [number, number, number];

const risesTwice = ([first, second, third]: Thirds, allowed: number): boolean =>
  second - first > allowed && third - second > allowed;

function mediansOfThirds(points: readonly Point[], fromMinute: number, toMinute: number): Thirds {
  const endOf = (third: number): number => fromMinute + (third * (toMinute - fromMinute)) / 3;
  const at = (third: number): number => medianOf(sortedValues(points, endOf(third - 1), endOf(third)));
  return [at(1), at(2), at(3)];
}

/** The median of a period without samples is NaN. */
const medianOf = (sorted: readonly number[]): number => sorted[sorted.length >> 1] ?? NaN;

const sortedValues = (points: readonly Point[], afterMinute: number, toMinute: number): number[] =>
  points
    .filter(([minute]) => minute > afterMinute && minute <= toMinute)
    .map(([, value]) => value)
    .sort((a, b) => a - b);
