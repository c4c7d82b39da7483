// Checks the filters of share groups when they are changed, so that a group never has an invalid one.

import { SELECTOR_SETTING, TAGS_SETTING, type ConfigOverrides, type ConfigProblem } from '@tidemark/config';
import { parseSelector, parseTags } from '@tidemark/filter';

const parsers = [
  [SELECTOR_SETTING, parseSelector, 'Use the syntax of JMS selectors.'],
  [TAGS_SETTING, parseTags, 'Use a list such as created || paid.'],
] as const;

export function checkGroupFilter(overrides: ConfigOverrides): readonly ConfigProblem[] {
  return parsers.flatMap(([name, parse, remedy]) => {
    const value = overrides.get(name) ?? '';
    const parsed = parse(value);
    if (parsed.ok) return [];
    const source = { kind: 'dynamic-group', where: 'group config' } as const;
    const cause = `has an ${withinSentence(parsed.message)}`;
    return [{ name, value, source, cause, remedy }];
  });
}

const withinSentence = (message: string): string =>
  message.charAt(0).toLowerCase() + message.slice(1).replace(/\.$/, '');
