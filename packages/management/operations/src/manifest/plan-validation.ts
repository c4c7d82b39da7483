// Applies the brokers' rules to the values in a plan, so that a mistake does not leave a file half applied.
// Brokers cannot validate a plan themselves, because its steps depend on each other.
import type { TypedBinding } from '@tidemark/client/admin';
import {
  checkGroupOverrides,
  checkTopicOverrides,
  DEAD_LETTER_TOPIC_CONFIG,
  describeConfigProblem,
  UNROUTABLE_TOPIC_CONFIG,
} from '@tidemark/config';
import { checkGroupFilter } from '@tidemark/controller';
import { checkBindings, type Binding } from '@tidemark/filter';
import { CronSchedule } from '@tidemark/schedule';
import { formatCronTarget } from './cron-entry.ts';
import type { ManifestChange } from './manifest-change.ts';
import type { GroupManifest, Manifest } from './manifest.ts';

/** Returns one line for each problem. Entries that already match the cluster are not checked. */
export function validatePlan(
  wanted: Manifest,
  changes: readonly ManifestChange[],
  existingTopics: readonly string[],
  nowMs: number,
): readonly string[] {
  const topics = new Set([...existingTopics, ...wanted.topics.map(({ name }) => name)]);
  const changed = new Set<string>();
  const problems: string[] = [];
  for (const action of new Set(changes.map((change) => change.action))) {
    if (action.type === 'createTopic') changed.add(`topic ${action.topic.name}`);
    else if (action.type === 'alterConfigs') {
      const { type, name } = action.alteration.resource;
      changed.add(`${type} ${name}`);
    } else if (action.type === 'bind') {
      const invalid = checkBindings(action.bindings.map(toFilterBinding));
      if (invalid !== undefined)
        problems.push(`binding ${action.group} to ${action.topic}: ${invalid.message}`);
    } else if (action.type === 'putCron') {
      const parsed = CronSchedule.parse(action.entry.cron, action.entry.timeZone, nowMs);
      if (!parsed.ok) problems.push(`cron ${formatCronTarget(action.entry)}: ${parsed.message}`);
    }
  }
  const check = (type: 'group' | 'topic', resources: readonly GroupManifest[] = []): readonly string[] =>
    resources
      .filter(({ name }) => changed.has(`${type} ${name}`))
      .flatMap((each) => configProblems(type, each, topics));
  return [...check('topic', wanted.topics), ...check('group', wanted.groups), ...problems];
}

/**
 * Converts a binding to the form of the filter package. Besides `type`, a binding has at most one property
 * (its key, pattern or selector), which becomes the expression.
 */
const toFilterBinding = ({ type, ...rest }: TypedBinding): Binding => ({
  type,
  expression: Object.values<string>(rest)[0] ?? '',
});

function configProblems(
  type: 'group' | 'topic',
  { name, configs = {} }: GroupManifest,
  topics: ReadonlySet<string>,
): readonly string[] {
  const overrides = new Map(Object.entries(configs));
  const invalid =
    type === 'topic'
      ? checkTopicOverrides(overrides)
      : [...checkGroupOverrides(overrides), ...checkGroupFilter(overrides)];
  const problems = invalid.map((problem) => describeConfigProblem({ ...problem, source: undefined }));
  const setting = type === 'topic' ? UNROUTABLE_TOPIC_CONFIG : DEAD_LETTER_TOPIC_CONFIG;
  const target = configs[setting] ?? '';
  if (target !== '' && !topics.has(target))
    problems.push(`${setting} is ${target}, which does not exist: add it to the topics of the file`);
  return problems.map((problem) => `${type} ${name}: ${problem}`);
}
