// Compares Tidemark with a warmed-up Kafka, over Kafka's protocol, plain gRPC and the Node client. Failed
// loads are reported, and do not change the exit code.
import { readFileSync, writeFileSync } from 'node:fs';
import { createSlowDisk, defineScenario, drawPlot, type RunContext } from '@tidemark/harness';
import { compare } from './comparison.ts';
import { requireLoadProgram } from './load-program.ts';
import { resolveStreamOptions, STREAM_OPTIONS, type StreamOptions } from './options.ts';
import { streamsPlotScript } from './plot.ts';
import type { Results } from './results.ts';
import { renderStreams } from './table.ts';
import { createCertificate } from './tls.ts';

export const scenario = defineScenario({
  summary: 'Streams, next to a warmed-up Kafka (needs Linux, Go and a C compiler; Java and Maven for Kafka)',
  options: STREAM_OPTIONS,
  run: (values, context) => run(resolveStreamOptions(values), context),
});

async function run(options: StreamOptions, { folder, signal, defer }: RunContext): Promise<void> {
  const { from, json, plot } = options;
  let results = from === undefined ? undefined : (JSON.parse(readFileSync(from, 'utf8')) as Results);
  // An interrupted run shows the results so far.
  defer(() => {
    if (results === undefined) return;
    process.stdout.write(renderStreams(results));
    if (plot !== undefined) drawPlot(streamsPlotScript(results, plot));
  });
  if (from !== undefined) return;
  const disk = options.disk === 'cloud' ? createSlowDisk(folder) : undefined;
  await requireLoadProgram();
  if (options.tls) await createCertificate();
  for await (results of compare(options, disk, signal)) {
    if (json !== undefined) writeFileSync(json, `${JSON.stringify(results, null, 2)}\n`);
  }
}
