// A topic directory for tests. Patterns are JavaScript regular expressions.

import { failure, type TopicId } from '@tidemark/core';
import type { DirectoryTopic, TopicDirectory } from '@tidemark/group';

/** A pattern is evaluated for this many names at a time. */
export const NAMES_PER_STEP = 20;

export interface TestTopic {
  readonly partitions: number;
  /** Racks of the replicas by partition. */
  readonly racks?: readonly (readonly string[])[];
  /** Distinguishes recreated topics. */
  readonly incarnation?: number;
}

/** Topic IDs are base64url strings that contain the name, so that tests can read them. */
export function topicIdOf(name: string, incarnation = 0): TopicId {
  return `${name.padEnd(20, '-').slice(0, 20)}${incarnation}A` as TopicId;
}

export function testTopics(topics: Readonly<Record<string, TestTopic>>): TopicDirectory {
  const all = Object.entries(topics).map(([name, { partitions, racks, incarnation }]): DirectoryTopic => ({
    id: topicIdOf(name, incarnation),
    name,
    partitionCount: partitions,
    racksOf: (partition) => racks?.[partition] ?? [],
  }));
  return {
    byName: (name) => all.find((topic) => topic.name === name),
    byId: (id) => all.find((topic) => topic.id === id),
    names: () => Object.keys(topics),
    matching: (pattern, names) => {
      if (pattern.startsWith('(')) return failure('INVALID_REGULAR_EXPRESSION');
      const expression = new RegExp(`^(?:${pattern})$`);
      const checked = names.slice(0, NAMES_PER_STEP);
      return { matched: checked.filter((name) => expression.test(name)), checkedCount: checked.length };
    },
  };
}
