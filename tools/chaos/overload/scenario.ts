// Offers three nodes with the sizes of the compose file more calls than they can handle. Each load gets a new
// cluster. `verdict.ts` has the targets.
import { alignedTable, createCertificate, requireLoadProgram } from '@tidemark/bench';
import {
  defineScenario,
  messageOf,
  option,
  print,
  UsageError,
  type OptionValues,
  type RunContext,
  type Verdict,
} from '@tidemark/harness';
import { HEADERS, runCalls, type Report } from './call-trial.ts';
import { buildImage, startContainers } from './containers.ts';
import { CALL_LOADS, LOADS } from './loads.ts';
import { startProcesses } from './processes.ts';
import { runRestart } from './restart-trial.ts';
import { Trial } from './trial.ts';

const OPTIONS = {
  loads: option.choice(LOADS, 'loads').list().default(LOADS),
  factors: option.decimal('offered rates, as multiples of the capacity').list().default([1, 2, 5]),
  seconds: option.positive('duration of each rate').default(30),
  warm: option.positive('seconds of the warm-up').default(25),
  connections: option
    .positive('number of gRPC connections or Kafka producers that share the calls')
    .default(64),
  streams: option.positive('number of streams in the load "restart"').default(3_000),
  containers: option.flag('build the image, and run the compose file with its limits; needs Docker'),
  set: option.text('name=value', 'a setting of the nodes').repeatable(),
  node: option.text('path', 'the Node binary of the nodes'),
  profiles: option.text('folder', 'write CPU profiles of the nodes'),
};

export const scenario = defineScenario({
  summary: 'Offer 1, 2 and 5 times the capacity; calls must succeed, and other clients must not suffer',
  options: OPTIONS,
  run,
});

async function run(options: OptionValues<typeof OPTIONS>, { defer }: RunContext): Promise<Verdict> {
  const { containers, node, profiles } = options;
  if (containers && (node ?? profiles) !== undefined)
    throw new UsageError('--node and --profiles cannot be combined with --containers');
  const chosen = Object.fromEntries(options.set.map((text) => text.split(/=(.*)/, 2) as [string, string]));
  await requireLoadProgram();
  if (containers) await buildImage();

  const report: Report = { rows: [], missed: [], notes: [] };
  for (const load of options.loads) {
    const {
      isSecure = false,
      hasSlowDisk = false,
      isHttp = false,
    } = load === 'restart' ? {} : CALL_LOADS[load];
    const settings = { ...(isHttp && { 'client.http.enable': 'true' }), ...chosen };
    const keyStore = isSecure ? await createCertificate() : undefined;
    const deployment = await (containers && !hasSlowDisk
      ? startContainers({ settings, keyStore }, defer)
      : startProcesses({ settings, keyStore, node, profiles, hasSlowDisk }));
    const trial = new Trial(deployment);
    defer(() => trial.close());
    try {
      if (load !== 'restart') await runCalls(trial, load, options, report);
      else
        report.missed.push(...(await runRestart(trial, options.streams)).map((text) => `${load}: ${text}`));
    } catch (error) {
      report.missed.push(`${load}: ${messageOf(error)}`);
    }
    await trial.close();
    await deployment.dispose();
  }

  const { rows, missed, notes } = report;
  if (rows.length > 0) print(`\n${alignedTable([HEADERS, ...rows])}`);
  for (const line of [...notes, ...missed]) print(line);
  if (missed.length > 0) return { passed: false, detail: `missed targets: ${missed.length}` };
  return notes.length === 0
    ? { passed: true }
    : { passed: true, detail: `but measurements that the generator has limited: ${notes.length}` };
}
