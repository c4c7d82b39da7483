// Plots the results of the stream benchmark. Each load has a row with its main figure and its CPU time. Bars are medians and start at zero;
// lines are ranges.
import { significant } from '../report.ts';
import { median } from '../rounds.ts';
import { highestRssMebibytes, valuesOf, type Figures, type Results } from './results.ts';

interface Panel {
  readonly title: string;
  /** The values of each system. */
  readonly values: readonly (readonly number[])[];
}

const KAFKA_COLOR = '#a6a6a6';
const COLORS = ['#3d8fc6', '#8ecbf0', '#e69f00', '#3cb491', '#cc79a7'];

function panelsOf(results: Results): readonly Panel[] {
  const { loads, systems } = results;
  const ofLoads = loads.flatMap((load) => {
    const panel = (figure: keyof Figures, title: string): Panel => ({
      title: `${load}: ${title}`,
      values: systems.map((system) => valuesOf(results, system, load, figure)),
    });
    return [
      load === 'steady' || load === 'fanout'
        ? panel('p99Ms', 'p99 latency, ms (lower is better)')
        : panel('recordsPerSecond', 'records per second (higher is better)'),
      panel('brokerCpuUs', 'broker CPU per record, µs (lower is better)'),
    ];
  });
  const memory = systems.map((system) => highestRssMebibytes(results, system));
  const values = memory.map((value) => (value === undefined ? [] : [value]));
  return [...ofLoads, { title: 'highest RSS of a broker, MiB (lower is better)', values }];
}

function bar(system: string, at: number, values: readonly number[]): readonly string[] {
  if (values.length === 0) return [`set label "no result" at 0,${at} offset 0.5,0`];
  const [low, middle, high] = [Math.min(...values), median(values), Math.max(...values)];
  const color = system.startsWith('Kafka') ? KAFKA_COLOR : COLORS[at % COLORS.length];
  return [
    `set object rectangle from 0,${at - 0.38} to ${middle},${at + 0.38} fillcolor "${color}" fillstyle solid noborder`,
    `set arrow from ${low},${at} to ${high},${at} nohead front`,
    `set label "${significant(middle)}" at ${high},${at} offset 0.5,0`,
  ];
}

/** A gnuplot script that writes one SVG file. */
export function streamsPlotScript(results: Results, path: string): string {
  const { systems } = results;
  const panels = panelsOf(results);
  const rows = Math.ceil(panels.length / 2);
  const margin = Math.max(...systems.map(({ length }) => length));
  return [
    'set encoding utf8',
    `set terminal svg size 960,${rows * (45 + 22 * systems.length)} font "sans-serif,12" noenhanced background "white"`,
    `set output ${JSON.stringify(path)}`,
    `set multiplot layout ${rows},2`,
    `set margins ${margin},1,0.5,2`,
    'set border 2; unset key; unset xtics',
    `set ytics scale 0 (${systems.map((system, at) => `${JSON.stringify(system)} ${at}`).join(', ')})`,
    ...panels.flatMap(({ title, values }) => [
      'unset object; unset arrow; unset label',
      `set label "${title}" at graph 0,1 offset ${1 - margin},0.7 font "sans-serif Bold,12"`,
      ...systems.flatMap((system, at) => bar(system, at, values[at]!)),
      // A panel needs a curve. This one is outside the range.
      `plot [0:${1.3 * Math.max(1, ...values.flat())}] [${systems.length - 0.5}:-0.5] -1`,
    ]),
    'unset multiplot',
    '',
  ].join('\n');
}
