// The release checks that run the simulator. They are divided into parts, so that an interruption loses
// little.
import { createHash } from 'node:crypto';
import { availableParallelism } from 'node:os';
import type { Check } from './check.ts';
import { catchingSeed, requireLine } from './outputs.ts';

const SIMULATOR = './tools/simulation/dist';
const SEED_MINUTES = 30;
/** The batches alternate between the simulator's rotation of profiles and the one profile outside it. */
const BATCHES = [
  ['--seeds', '85'],
  ['--seeds', '8', '--profile', 'backups'],
];

/** Prints a hash of the code that a mutant runs in: all sources except the definitions of the mutants. */
const HASH_OF_CODE = `git ls-tree -r HEAD package-lock.json packages tools/simulation |
  grep -E 'package-lock.json|/src/' | grep -vE '/mutants/.*mutants.ts$' | git hash-object --stdin`;

export const mutants: Check = {
  name: 'mutants',
  title: '`make mutants`',
  async run({ run, part }) {
    await run('make', 'build');
    const code = requireLine(await run('sh', '-c', HASH_OF_CODE), /^[\da-f]{40,}$/);
    const list = `import('${SIMULATOR}/mutants/mutants.js').then(({ mutants }) => console.log(JSON.stringify(mutants)))`;
    const all = JSON.parse(requireLine(await run('node', '-e', list), /^\[\{.*\]$/)) as { name: string }[];
    const waiting = all.values();
    const missed: string[] = [];
    // Most mutants are caught by their first seed, so each core takes whole mutants instead of seeds.
    const work = async (): Promise<void> => {
      for (const mutant of waiting) {
        const { name } = mutant;
        // The simulation is deterministic, so a result holds until the mutant or the code changes.
        const hash = createHash('sha256')
          .update(code + JSON.stringify(mutant))
          .digest('hex');
        await part(`${name} (${hash.slice(0, 12)})`, async () =>
          catchingSeed(await run('node', `${SIMULATOR}/mutants/main.js`, '--jobs=1', `--only=${name}`), name),
        ).catch(() => missed.push(name));
      }
    };
    await Promise.all(Array.from({ length: availableParallelism() }, work));
    const figures = `${all.length - missed.length} of ${all.length} caught`;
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
