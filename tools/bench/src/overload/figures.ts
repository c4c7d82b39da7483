// The results of `make bench NAME=overload` as a table, and as a plot of successful against offered calls.
import { count, markdownTable } from '../report.ts';

/** All rates are calls per second. */
export interface Point {
  /** The planned rate as a multiple of the capacity. */
  readonly factor: number;
  readonly offered: number;
  readonly succeeded: number;
  /** Successes per second of CPU time of all brokers. */
  readonly perCpuSecond: number;
}

export interface Curve {
  readonly load: string;
  readonly system: string;
  readonly capacity: number;
  readonly points: readonly Point[];
}

const COLORS = ['#3d8fc6', '#e69f00', '#808080'];
const unique = <T>(values: readonly T[]): readonly T[] => [...new Set(values)];

/** A cell has the successful and the offered calls per second. */
export function renderOverload(curves: readonly Curve[]): string {
  const factors = unique(curves.flatMap(({ points }) => points.map(({ factor }) => factor)));
  const rows = unique(curves.map(({ load }) => load))
    .flatMap((name) => curves.filter(({ load }) => load === name))
    .map(({ load, system, capacity, points }) => {
      const cells = factors.map((wanted) => {
        const point = points.find(({ factor }) => factor === wanted);
        return point === undefined ? '-' : `${count(point.succeeded)} of ${count(point.offered)}`;
      });
      const last = points.find(({ factor }) => factor === factors.at(-1));
      return [load, system, count(capacity), ...cells, count(last?.perCpuSecond)];
    });
  const multiples = factors.map((factor) => `${factor} ×`);
  const perCpu = `Per CPU second at ${multiples.at(-1)}`;
  return markdownTable([['Load', 'System', 'Capacity', ...multiples, perCpu], ...rows]);
}

/** A gnuplot script that writes one SVG file, with a panel for each load. */
export function overloadPlotScript(curves: readonly Curve[], path: string): string {
  const loads = unique(curves.map(({ load }) => load));
  const systems = unique(curves.map(({ system }) => system));
  const data = curves.flatMap(({ points }, at) => [
    `$data${at} << END`,
    '0 0',
    ...points.map(({ offered, succeeded }) => `${offered} ${succeeded}`),
    'END',
  ]);
  const panels = loads.flatMap((name) => {
    const lines = curves.flatMap(({ load, system }, at) => {
      const style = `linewidth 2 pointtype 7 pointsize 0.5 linecolor "${COLORS[systems.indexOf(system)]}"`;
      return load === name ? [`$data${at} with linespoints ${style} title ${JSON.stringify(system)}`] : [];
    });
    const rates = curves.flatMap(({ load, points }) => (load === name ? points : []));
    const top = 1.15 * Math.max(1, ...rates.map(({ succeeded }) => succeeded));
    const diagonal = 'x dashtype 3 linecolor "black" title "all calls succeed"';
    return [`set title "${name}"`, `plot [0:] [0:${top}] ${[...lines, diagonal].join(', ')}`];
  });
  return [
    `set terminal svg size ${600 * loads.length},440 font "sans-serif,12" noenhanced background "white"`,
    `set output ${JSON.stringify(path)}`,
    ...data,
    `set multiplot layout 1,${loads.length}`,
    'set grid; set key below maxrows 2 height 1; set samples 1000',
    'set xlabel "offered calls per second"; set ylabel "successful calls per second"',
    ...panels,
    'unset multiplot',
    '',
  ].join('\n');
}
