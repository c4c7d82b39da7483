// The release checks that run the simulator. They are divided into parts, so that an interruption loses
// little.
import { availableParallelism } from 'node:os';
import { messageOf } from '@tidemark/harness';
import type { Check } from './check.ts';
import { catchingSeed, requireLine } from './outputs.ts';

const SIMULATOR = './tools/simulation/dist';
/** The profile `backups` is not part of the simulator's rotation of profiles. */
const BATCHES = [{ minutes: 9 }, { minutes: 9 }, { minutes: 9 }, { minutes: 3, profile: 'backups' }];
/** More than any machine runs in a batch. */
const MAX_SEEDS = 100_000;
const VIOLATIONS = /^\d+ seeds, \d+ events, [1-9]\d* violations$/;

export const mutants: Check = {
  name: 'mutants',
  title: '`make mutants`',
  async run({ run, part }) {
    await run('make', 'build');
    const list = `import('${SIMULATOR}/mutants/mutants.js').then(({ mutants }) => console.log(JSON.stringify(mutants)))`;
    const all = JSON.parse(requireLine(await run('node', '-e', list), /^\[\{.*\]$/)) as { name: string }[];
    const waiting = all.values();
    const missed: string[] = [];
    // Most mutants are caught by their first seed, so each core takes whole mutants instead of seeds.
    const work = async (): Promise<void> => {
      for (const { name } of waiting) {
        await part(name, async () =>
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
  title: `${BATCHES.reduce((sum, { minutes }) => sum + minutes, 0)} minutes of new seeds`,
  async run({ commit, run, part }) {
    await run('make', 'build');
    const first = 100_000_000 + Number.parseInt(commit.slice(0, 7), 16);
    let next = first;
    for (const { minutes, profile } of BATCHES) {
      const args = [`--from=${next}`, `--seeds=${MAX_SEEDS}`, `--minutes=${minutes}`];
      if (profile !== undefined) args.push(`--profile=${profile}`);
      const summary = await part(args.join(' '), () =>
        run('node', `${SIMULATOR}/cluster/main.js`, ...args).then(
          (output) => requireLine(output, /^[1-9]\d* seeds, \d+ events, 0 violations$/),
          // A violation is persisted too. Otherwise, a slower run could pass by ending before its seed.
          (error: unknown) => {
            if (!VIOLATIONS.test(messageOf(error))) throw error;
            return messageOf(error);
          },
        ),
      );
      if (VIOLATIONS.test(summary)) throw new Error(`${summary} from seed ${next}`);
      next += Number.parseInt(summary, 10);
    }
    return `${next - first} seeds from ${first}, no violation`;
  },
};
