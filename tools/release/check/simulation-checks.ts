// The release checks that run the simulator. They are divided into parts, so that an interruption loses
// little.
import { messageOf } from '@tidemark/harness';
import type { Check } from './check.ts';
import { requireLine } from './outputs.ts';

const SIMULATOR = './tools/simulation/dist';
const SEED_MINUTES = 30;
/** The batches alternate between the simulator's rotation of profiles and the one profile outside it. */
const BATCHES = [
  ['--seeds', '85'],
  ['--seeds', '8', '--profile', 'backups'],
];

export const mutants: Check = {
  name: 'mutants',
  title: '`make mutants`',
  async run({ run, part }) {
    await run('make', 'build');
    const list = `import('${SIMULATOR}/mutants/mutants.js').then(({ mutants }) => console.log(JSON.stringify(mutants.map(({ name }) => name))))`;
    const names = JSON.parse(requireLine(await run('node', '-e', list), /^\[".*\]$/)) as string[];
    const missed: string[] = [];
    for (const name of names) {
      await part(name, async () => {
        const output = await run('node', `${SIMULATOR}/mutants/main.js`, `--only=${name}`);
        return requireLine(output, /^([1-9]\d*) of \1 caught$/);
      }).catch((error: unknown) => missed.push(`${name} (${messageOf(error)})`));
    }
    const figures = `${names.length - missed.length} of ${names.length} caught`;
    if (missed.length > 0) throw new Error(`${figures}; missed: ${missed.join('; ')}`);
    return figures;
  },
};

export const seeds: Check = {
  name: 'seeds',
  title: `${SEED_MINUTES} minutes of new seeds`,
  async run({ commit, run, part }) {
    await run('make', 'build');
    // Each commit gets its own seeds, and another run on the same commit cannot avoid a failing seed.
    const first = 100_000_000 + Number.parseInt(commit.slice(0, 7), 16);
    let [next, totalMs] = [first, 0];
    for (let batch = 0; totalMs < SEED_MINUTES * 60_000; batch++) {
      const args = ['--from', `${next}`, ...BATCHES[batch % BATCHES.length]!];
      const { count, durationMs } = await part(args.join(' '), async () => {
        const sinceMs = performance.now();
        const output = await run('node', `${SIMULATOR}/cluster/main.js`, ...args);
        const passed = requireLine(output, /^([1-9]\d*) seeds, \d+ events, 0 violations$/);
        return { count: Number(passed), durationMs: performance.now() - sinceMs };
      });
      next += count;
      totalMs += durationMs;
    }
    return `${next - first} seeds from ${first}, no violation`;
  },
};
