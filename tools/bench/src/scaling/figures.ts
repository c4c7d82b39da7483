// The results of `make bench NAME=scaling`: one series per dimension, with one line per size.
import { alignedTable } from '../report.ts';

export interface Line {
  /** Position on the x-axis, e.g. the number of partitions. */
  readonly size: number;
  /** In the order of the columns of the series. */
  readonly figures: readonly number[];
}

export interface Series {
  readonly name: string;
  /** Name of the x-axis. */
  readonly size: string;
  readonly columns: readonly string[];
  /** Columns in the plot, by index. */
  readonly plotted: readonly number[];
  readonly lines: readonly Line[];
}

const short = (value: number): string => (value >= 100 ? Math.round(value).toString() : value.toFixed(2));

export function renderSeries({ size, columns, lines }: Series): string {
  const rows = lines.map((line) => [String(line.size), ...line.figures.map(short)]);
  return alignedTable([[size, ...columns], ...rows]);
}

/** A gnuplot script that draws all series into one SVG file, with logarithmic axes. */
export function plotScript(all: readonly Series[], path: string): string {
  const rows = Math.ceil(all.length / 2);
  const head = [
    `set terminal svg size 900,${rows * 320} font "sans-serif,12" background "white"`,
    `set output ${JSON.stringify(path)}`,
    `set multiplot layout ${rows},${Math.min(all.length, 2)}`,
    'set logscale xy',
    'set grid',
    'set key below maxrows 2',
  ];
  const panels = all.flatMap(({ name, size, columns, plotted, lines }, at) => {
    const data = lines.map((line) => [line.size, ...line.figures.map((value) => Math.max(value, 0.01))]);
    const curves = plotted.map(
      (column) =>
        `$data${at} using 1:${column + 2} with linespoints linewidth 2 pointtype 7 pointsize 0.5 title ${JSON.stringify(columns[column])}`,
    );
    return [
      `$data${at} << END`,
      ...data.map((line) => line.join(' ')),
      'END',
      `set title ${JSON.stringify(name)}`,
      `set xlabel ${JSON.stringify(size === 'GB' ? size : size.toLowerCase())}`,
      `plot ${curves.join(', ')}`,
    ];
  });
  return [...head, ...panels, 'unset multiplot', ''].join('\n');
}
