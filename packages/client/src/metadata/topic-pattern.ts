// Topic patterns of `subscribe` and `assignAll`.
import type { TopicInfo } from './cluster-info.ts';

/**
 * Returns a copy of the pattern without the flags `g` and `y`, which would make `test` keep state between
 * calls. Returns undefined for a list of names.
 */
export function topicPattern(wanted: readonly string[] | RegExp): RegExp | undefined {
  if (!(wanted instanceof RegExp)) return undefined;
  return new RegExp(wanted.source, wanted.flags.replace(/[gy]/g, ''));
}

/** Excludes internal topics, as in Kafka. */
export function topicsMatching<T extends Pick<TopicInfo, 'name' | 'internal'>>(
  pattern: RegExp,
  topics: Iterable<T>,
): T[] {
  return [...topics].filter(({ name, internal }) => !internal && pattern.test(name));
}
