// Checks the history of a failed run again.
import { defineScenario, option, print, type OptionValues, type Verdict } from '@tidemark/harness';
import { HistoryChecker } from '@tidemark/simulation';
import { replay } from './recorded-history.ts';

const OPTIONS = {
  history: option.text('file', 'history.jsonl in the folder of the run').required(),
  acks: option.choice(['all', '1'], 'acks of the producers; 1 permits losses').default('all'),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Check the history of a failed run of `faults` again',
  options: OPTIONS,
  run,
});

async function run(values: Options): Promise<Verdict> {
  const checker = new HistoryChecker({ acks: values.acks === '1' ? 1 : 'all' });
  await replay(values.history, checker);
  const { passed, acknowledged, counts, examples } = checker.report();
  for (const example of examples) print(example);
  const found = [...counts].map(([name, count]) => `${name} (${count})`).join(', ');
  return { passed, detail: `${acknowledged} acknowledged${found === '' ? '' : `; ${found}`}` };
}
