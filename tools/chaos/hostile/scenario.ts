// Runs attacks against one broker and prints a table. Fails if the healthy client was not served or the
// broker exceeded its memory limit.
import { defineScenario, option, type OptionValues, type Verdict } from '@tidemark/harness';
import { COMPOSE_MEMORY_MB, COMPOSE_NODE } from '../compose-node.ts';
import { attacks } from './attacks.ts';
import { HEADER, HostileRun, line } from './run-hostile.ts';

const MAX_P99_MS = 2_000;
/**
 * The limit with default settings: the buffers that clients can fill (docs/reference/memory.md), the process,
 * and a heap that no attack may fill.
 */
const MAX_RSS_MB = 944 + 256;

const OPTIONS = {
  seconds: option.decimal('duration of each attack').default(20),
  attacks: option.choice(Object.keys(attacks), 'only these attacks').list(),
  compose: option.flag('use the settings and the memory limit of the compose file'),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Attack a broker; it must serve a healthy client within its memory limit',
  options: OPTIONS,
  run,
});

async function run(values: Options): Promise<Verdict> {
  const hostile = await HostileRun.start(values.compose ? COMPOSE_NODE : {});
  const maxRssMb = values.compose ? COMPOSE_MEMORY_MB : MAX_RSS_MB;
  process.stdout.write(`${HEADER}\n`);
  let bad = 0;
  try {
    process.stdout.write(`${line(await hostile.peace(5_000))}\n`);
    for (const name of values.attacks ?? Object.keys(attacks)) {
      const figures = await hostile.under(name, values.seconds * 1000);
      const isBad = figures.p99Ms > MAX_P99_MS || figures.failures > 0 || figures.peakRssMb > maxRssMb;
      if (isBad) bad += 1;
      process.stdout.write(`${line(figures)}${isBad ? '  <- limit exceeded' : ''}\n`);
      if (figures.lastFailure !== '') process.stdout.write(`  ${figures.lastFailure}\n`);
      if (!hostile.server.isRunning) throw new Error(`the broker has stopped:\n${hostile.server.stderr}`);
    }
  } finally {
    await hostile.dispose();
  }
  return { passed: bad === 0 };
}
