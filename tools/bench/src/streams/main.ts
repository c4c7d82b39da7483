#!/usr/bin/env node
// `make bench`: compares streams in Tidemark and a warmed-up Kafka. Progress goes to stderr, the result to stdout. Missing tools and failed
// loads are reported, and do not change the exit code.
import { readFileSync, writeFileSync } from 'node:fs';
import { messageOf, runCommand } from '../command.ts';
import { drawPlot } from '../gnuplot.ts';
import { compare } from './comparison.ts';
import { buildLoadProgram } from './load-program.ts';
import { parseStreamOptions, USAGE, type StreamOptions } from './options.ts';
import { streamsPlotScript } from './plot.ts';
import type { Results } from './results.ts';
import { renderStreams } from './table.ts';

async function measure(options: StreamOptions): Promise<Results | undefined> {
  const obstacle =
    process.platform === 'linux' ? await buildLoadProgram().catch(messageOf) : 'it needs Linux';
  if (obstacle !== undefined) {
    process.stdout.write(`skipped the stream benchmark: ${obstacle}\n`);
    return undefined;
  }
  const interruption = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interruption.abort());
  let results: Results | undefined;
  for await (results of compare(options, interruption.signal)) {
    if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify(results, null, 2)}\n`);
  }
  if (interruption.signal.aborted) process.exitCode = 130;
  return results;
}

async function main(options: StreamOptions): Promise<void> {
  const { from, plot } = options;
  const results =
    from === undefined ? await measure(options) : (JSON.parse(readFileSync(from, 'utf8')) as Results);
  if (results === undefined) return;
  process.stdout.write(renderStreams(results));
  if (plot !== undefined) drawPlot(streamsPlotScript(results, plot));
}

await runCommand(USAGE, () => parseStreamOptions(process.argv.slice(2)), main);
