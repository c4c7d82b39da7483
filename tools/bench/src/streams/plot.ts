// Plots the results of the stream benchmark. Each load has a row with its main figure and its CPU time. Bars
// are medians and start at zero; lines are ranges.
import { significant } from '../report.ts';
import { median } from '../rounds.ts';
import { baseLoad, CLIENTS, workloadTitle, type Workload } from './clients.ts';
import {
  highestRssMebibytes,
  isKafka,
  mainFigure,
  pairingsWith,
  systemNames,
  valuesOf,
  type Results,
} from './results.ts';

interface Bar {
  readonly label: string;
  readonly color: string;
  readonly values: readonly number[];
}

interface Panel {
  readonly title: string;
  readonly bars: readonly Bar[];
}

const TITLES = {
  recordsPerSecond: 'records per second (higher is better)',
  p50Ms: 'p50 latency, ms (lower is better)',
  p99Ms: 'p99 latency, ms (lower is better)',
  brokerCpuUs: 'broker CPU per record, µs (lower is better)',
};
const KAFKA_COLOR = '#a6a6a6';
const COLORS = ['#3d8fc6', '#8ecbf0', '#e69f00', '#3cb491', '#cc79a7'];

const barColor = (system: string, at: number): string =>
  isKafka(system) ? KAFKA_COLOR : COLORS[at % COLORS.length]!;

/** A variant shares the panels of its base load. */
function panelsOf(results: Results): readonly Panel[] {
  const { workloads, pairings } = results;
  const panelOf = ({ load, partitions }: Workload): string =>
    workloadTitle({ load: baseLoad(load), partitions });
  const firsts = workloads.filter((each, at) => workloads.map(panelOf).indexOf(panelOf(each)) === at);
  const ofLoads = firsts.flatMap((first) =>
    [mainFigure(first.load), 'brokerCpuUs' as const].map((figure) => ({
      title: `${panelOf(first)}: ${TITLES[figure]}`,
      bars: pairings.flatMap((pairing, at) =>
        workloads
          .filter(
            (each) => panelOf(each) === panelOf(first) && pairingsWith(results, each.load).includes(pairing),
          )
          .map((workload) => ({
            label: [
              `${pairing.system}: ${CLIENTS[pairing.client].label}`,
              ...workload.load.split('-').slice(1),
            ].join(', '),
            color: barColor(pairing.system, at),
            values: valuesOf(results, pairing, workload, figure),
          })),
      ),
    })),
  );
  const memory = systemNames(results).map((system, at) => {
    const value = highestRssMebibytes(results, system);
    return { label: system, color: barColor(system, at), values: value === undefined ? [] : [value] };
  });
  return [
    ...ofLoads.filter(({ bars }) => bars.length > 0),
    { title: 'highest RSS of a broker, MiB (lower is better)', bars: memory },
  ];
}

function drawBar({ color, values }: Bar, at: number): readonly string[] {
  if (values.length === 0) return [`set label "no result" at 0,${at} offset 0.5,0`];
  const [low, middle, high] = [Math.min(...values), median(values), Math.max(...values)];
  return [
    `set object rectangle from 0,${at - 0.38} to ${middle},${at + 0.38} fillcolor "${color}" fillstyle solid noborder`,
    `set arrow from ${low},${at} to ${high},${at} nohead front`,
    `set label "${significant(middle)}" at ${high},${at} offset 0.5,0`,
  ];
}

/** A gnuplot script that writes one SVG file. */
export function streamsPlotScript(results: Results, path: string): string {
  const panels = panelsOf(results);
  const rows = Math.ceil(panels.length / 2);
  const maxBars = Math.max(...panels.map(({ bars }) => bars.length));
  const longestLabel = Math.max(...panels.flatMap(({ bars }) => bars.map(({ label }) => label.length)));
  // An average letter is narrower than gnuplot's unit.
  const margin = Math.ceil(0.8 * longestLabel);
  return [
    'set encoding utf8',
    `set terminal svg size 1200,${rows * (45 + 22 * maxBars)} font "sans-serif,12" noenhanced background "white"`,
    `set output ${JSON.stringify(path)}`,
    `set multiplot layout ${rows},2`,
    `set margins ${margin},1,0.5,2`,
    'set border 2; unset key; unset xtics',
    ...panels.flatMap(({ title, bars }) => [
      `set ytics scale 0 (${bars.map(({ label }, at) => `${JSON.stringify(label)} ${at}`).join(', ')})`,
      'unset object; unset arrow; unset label',
      `set label "${title}" at graph 0,1 offset ${1 - margin},0.7 font "sans-serif Bold,12"`,
      ...bars.flatMap(drawBar),
      // A panel needs a curve. This one is outside the range.
      `plot [0:${1.3 * Math.max(1, ...bars.flatMap(({ values }) => values))}] [${maxBars - 0.5}:-0.5] -1`,
    ]),
    'unset multiplot',
    '',
  ].join('\n');
}
