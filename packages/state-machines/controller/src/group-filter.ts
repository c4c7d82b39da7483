// The filter settings of a group. They are checked when they change, so that a group never has an invalid
// filter.

import { SELECTOR_SETTING, TAGS_SETTING, type ConfigOverrides, type ConfigProblem } from '@tidemark/config';
import { parseSelector, parseTags, type RecordFilter } from '@tidemark/filter';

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

/** Undefined if all records match. */
export function parseGroupFilter(settings: {
  get(name: typeof SELECTOR_SETTING | typeof TAGS_SETTING): string | undefined;
}): RecordFilter | undefined {
  const selector = settings.get(SELECTOR_SETTING) ?? '';
  const parsed = selector === '' ? parseTags(settings.get(TAGS_SETTING) ?? '') : parseSelector(selector);
  // A stored filter fails to parse if this version is stricter than the version that validated it. The filter
  // is then ignored, because delivering too many records is better than losing some.
  return parsed.ok ? parsed.filter : undefined;
}

const withinSentence = (message: string): string =>
  message.charAt(0).toLowerCase() + message.slice(1).replace(/\.$/, '');
