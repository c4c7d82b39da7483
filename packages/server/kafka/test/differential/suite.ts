// `make suite NAME=differential`: sends all sequences to Apache Kafka and to Tidemark, and compares the
// responses. With `--record`, also replaces the recording that `make test-all` replays. See README.md.

import { KAFKA_VERSION, requireKafka } from '@tidemark/bench';
import { defineScenario, option, print, type OptionValues, type Verdict } from '@tidemark/harness';
import { verdictOf } from './classify.ts';
import { coverageOf } from './coverage.ts';
import { runOnKafka } from './kafka-target.ts';
import { writeRecording } from './recording.ts';
import { FAILED } from './runner.ts';
import { allSequences } from './scenarios/index.ts';
import { runOnTidemark } from './tidemark-target.ts';

const OPTIONS = {
  record: option.flag('replace the recording that `make test-all` replays'),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Compare responses with Apache Kafka (needs Java and Maven)',
  options: OPTIONS,
  run,
});

async function run({ record }: Options): Promise<Verdict> {
  requireKafka();
  let passed = true;
  const report = (heading: string, problems: readonly string[]): void => {
    if (problems.length === 0) return;
    print(`\n${heading}:\n${problems.join('\n')}`);
    passed = false;
  };
  const sequences = allSequences();
  const { versions, fields, gaps } = coverageOf(sequences);
  print(`${sequences.length} sequences for ${versions} API versions with ${fields} request fields`);
  report('Not tested', gaps);

  const kafka = await runOnKafka(sequences);
  const incomplete = kafka.flatMap(({ scenario, input, responses }) => {
    const last = responses.at(-1);
    return typeof last === 'string' && last.startsWith(FAILED) ? [`${scenario} ${input}: ${last}`] : [];
  });
  report('Kafka did not complete these sequences, so nothing is recorded', incomplete);
  if (record && incomplete.length === 0) writeRecording(kafka);

  const { compared, intended, unintended, unused } = verdictOf(kafka, await runOnTidemark(sequences));
  report('Unintended differences', unintended);
  report('Intended differences that did not occur', unused);
  print(
    `${compared} responses compared with Kafka ${KAFKA_VERSION}: ${intended} fields differ as intended, ${unintended.length} kinds of difference are not intended`,
  );
  return { passed };
}
