// Judges the samples that a soak test has stored. The soak test itself ends with the same step.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineScenario, drawPlot, option, print, type Verdict } from '@tidemark/harness';
import { FIGURES, MEMORY_PARTS, seriesOfNode, SPARED_NODE, type Sample } from './figures.ts';
import { findGrowth, lastHourOf, MIN_MINUTES, pointsOf } from './growth.ts';
import { memoryPlotScript, soakPlotScript } from './plot.ts';

export const SAMPLES_FILE = 'samples.jsonl';

export const scenario = defineScenario({
  summary: 'Check the samples of an earlier soak test for growth, and plot them',
  options: { output: option.text('folder', 'the output of that test').default('dist/soak') },
  run: ({ output }) => Promise.resolve(judgeSamples(output)),
});

/** Draws the plots into the folder, and prints each finding. */
export function judgeSamples(folder: string): Required<Verdict> {
  const lines = readFileSync(join(folder, SAMPLES_FILE), 'utf8').trim().split('\n');
  const samples = lines.map((line) => JSON.parse(line) as Sample);
  drawPlot(soakPlotScript(samples, join(folder, 'soak.svg')));
  const spared = seriesOfNode({ id: SPARED_NODE });
  drawPlot(memoryPlotScript(samples, spared, join(folder, 'soak-memory.svg')));
  const scrapes = samples.filter(({ values }) => values['heap']?.[spared] !== undefined).length;
  if (scrapes < samples.length / 2)
    return { passed: false, detail: `${spared} answered only ${scrapes} of ${samples.length} scrapes` };
  const endMinute = samples.at(-1)!.minute;
  if (Math.round(endMinute) < MIN_MINUTES)
    return { passed: true, detail: `growth is judged from ${MIN_MINUTES} minutes` };
  for (const figure of ['rss', ...MEMORY_PARTS]) {
    const lastHour = lastHourOf(pointsOf(samples, figure, spared), endMinute);
    if (lastHour !== undefined) print(`${FIGURES[figure]!.title}: ${lastHour.text}`);
  }
  const growth = findGrowth(samples, spared);
  for (const line of growth) print(`growth check: ${line}`);
  return { passed: growth.length === 0, detail: `${growth.length} figures grow` };
}
