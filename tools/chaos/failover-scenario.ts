// Measures how long a partition has no leader after its broker is killed or frozen. Trials go to stderr, the
// summary goes to stdout. The results depend on the machine and its load, so there is no pass or fail.
import {
  defineScenario,
  option,
  print,
  progress,
  type OptionValues,
  type RunContext,
} from '@tidemark/harness';
import { figures } from '../../test/integration/cluster.ts';
import { failoverTrials } from './failover.ts';
import { profileOf, profileOption } from './profile.ts';

const OPTIONS = {
  trials: option.positive('number of failures').default(50),
  profile: profileOption,
  seed: option.nonNegative('seed of the random choices').default(1),
  freeze: option.flag('send SIGSTOP instead of SIGKILL'),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'The time from the failure of a leader to the next acknowledged write',
  options: OPTIONS,
  run,
});

async function run(values: Options, { folder }: RunContext): Promise<void> {
  const profile = profileOf(values.profile);
  const { name, settings, clientConfig } = profile;
  process.stderr.write(`${values.trials} trials in ${folder}, profile ${name}\n`);

  const done = await failoverTrials({
    trials: values.trials,
    profile,
    seed: values.seed,
    freeze: values.freeze,
    say: progress,
  });
  const set = Object.entries({ ...settings, ...clientConfig }).map(([key, value]) => `${key}=${value}`);
  print(`profile ${name}: ${set.length === 0 ? 'no setting changed' : set.join(' ')}`);
  const pauses = (of: (leaderWasController: boolean) => boolean): number[] =>
    done.filter(({ leaderWasController }) => of(leaderWasController)).map(({ pauseMs }) => pauseMs);
  const line = (what: string, pausesMs: readonly number[]): void => {
    print(pausesMs.length === 0 ? `${what}: n=0` : figures(what, pausesMs));
  };
  line(
    'leader was also active controller',
    pauses((both) => both),
  );
  line(
    'leader was not',
    pauses((both) => !both),
  );
  line(
    `${values.freeze ? 'SIGSTOP' : 'kill -9'} to next acknowledged write`,
    pauses(() => true),
  );
  line(
    `${values.freeze ? 'SIGSTOP' : 'kill -9'} to next record read`,
    done.map(({ readMs }) => readMs),
  );
}
