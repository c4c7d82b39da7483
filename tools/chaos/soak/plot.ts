// Plots the samples of a soak test. Each function returns a gnuplot script that writes one SVG file.
import { FIGURES, MEMORY_PARTS, seriesNames, type Sample } from './figures.ts';
import { WARM_UP_MINUTES } from './growth.ts';

const COLUMNS = 3;
const COLORS = ['#0072b2', '#e69f00', '#3cb491', '#cc79a7', '#d55e00', '#56b4e9', '#666666'];

/** Each figure gets a panel. The time after the warm-up is shaded. */
export function soakPlotScript(samples: readonly Sample[], path: string): string {
  const figures = Object.entries(FIGURES).filter(([figure]) => seriesNames(samples, figure).length > 0);
  const rows = Math.ceil(figures.length / COLUMNS);
  return [
    `set terminal svg size ${480 * COLUMNS},${240 * rows} font "sans-serif,12" noenhanced background "white"`,
    `set output ${JSON.stringify(path)}`,
    `set multiplot layout ${rows},${COLUMNS}`,
    'set border 3; set tics nomirror; set grid ytics; set lmargin 8; set format x "%g min"',
    'set key below horizontal samplen 1 width -1 font ",10"',
    `set xrange [0:${samples.at(-1)!.minute}]`,
    `set object rectangle from ${Math.min(WARM_UP_MINUTES, samples.at(-1)!.minute)},graph 0 to graph 1,1 behind fillcolor "#f2f2f2" fillstyle solid noborder`,
    ...figures.flatMap(([figure, { title, isLogarithmic }]) => {
      const names = seriesNames(samples, figure);
      const lines = names.map(
        (name, at) => `'-' with lines linecolor "${COLORS[at % COLORS.length]}" title "${name}"`,
      );
      return [
        `set title "${title}" font "sans-serif Bold,12"`,
        isLogarithmic ? 'set yrange [1:10<*]; set logscale y' : 'unset logscale y; set yrange [0:1<*]',
        `plot ${lines.join(', ')}`,
        ...names.flatMap((name) => [
          ...samples.map(({ minute, values }) => `${minute} ${values[figure]?.[name] ?? 'NaN'}`),
          'e',
        ]),
      ];
    }),
    'unset multiplot',
    '',
  ].join('\n');
}

/** Stacks the parts of one node's RSS. */
export function memoryPlotScript(samples: readonly Sample[], series: string, path: string): string {
  const rows = samples.flatMap(({ minute, values }) => {
    let sum = 0;
    const sums = MEMORY_PARTS.map((part) => (sum += values[part]?.[series] ?? NaN).toFixed(1));
    return Number.isNaN(sum) ? [] : [[minute, ...sums].join(' ')];
  });
  const areas = MEMORY_PARTS.map((part, at) => {
    const title = FIGURES[part]!.title.replace(', MiB', '');
    return `$rows using 1:${at + 2} with filledcurves x1 linecolor "${COLORS[at]}" title "${title}"`;
  });
  return [
    'set terminal svg size 960,400 font "sans-serif,13" noenhanced background "white"',
    `set output ${JSON.stringify(path)}`,
    `set title "RSS of ${series}, MiB" font "sans-serif Bold,13"`,
    'set border 3; set tics nomirror out; set grid ytics front; set xtics 30; set format x "%g min"',
    'set key outside right Left reverse samplen 1',
    `set xrange [0:${samples.at(-1)!.minute}]; set yrange [0:*]`,
    '$rows << END',
    ...rows,
    'END',
    `plot ${areas.reverse().join(', ')}`,
    '',
  ].join('\n');
}
