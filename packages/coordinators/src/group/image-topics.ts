// The topics of a metadata image for groups with the consumer protocol, and their topic patterns (RE2, as in Kafka).
//
// Contract: the cost of a pattern is limited for each call, so that it cannot block the event loop for long.

import { failure, isInternalTopic, type Failure } from '@tidemark/core';
import type { MetadataImage, TopicImage } from '@tidemark/controller';
import type { DirectoryTopic, TopicDirectory } from '@tidemark/group';
import { RE2JS, RE2JSException } from 're2js';

const MAX_PATTERN_LENGTH = 1_000;
/** Length of the pattern times its repetition counts. Compiling takes up to 0.1 s at this limit. */
const MAX_REPETITION = 10_000;
/** Instructions of the compiled pattern times the length of the names in one call. At this limit, evaluating takes up to 0.2 s. */
const MAX_MATCHING_COST = 50_000_000;

export function topicsOfImage(image: MetadataImage): TopicDirectory {
  const describe = (topic: TopicImage | undefined): DirectoryTopic | undefined =>
    topic && {
      id: topic.id,
      name: topic.name,
      partitionCount: topic.partitions.length,
      racksOf: (partition) =>
        topic.partitions[partition]!.replicas.flatMap((replica) => image.broker(replica)?.rack || []),
    };
  return {
    byName: (name) => describe(image.topicByName(name)),
    byId: (id) => describe(image.topicById(id)),
    names: () => [...image.topics()].map(({ name }) => name),
    namespaceOf: (groupId) => image.namespaceOf(groupId)?.name,
    matching: matchingNames,
  };
}

function matchingNames(pattern: string, names: readonly string[]): ReturnType<TopicDirectory['matching']> {
  const compiled = compile(pattern);
  if (!(compiled instanceof RE2JS)) return compiled;
  // In Kafka, `.*` also matches internal topics, which applications rarely want.
  const isWanted = (name: string): boolean => !isInternalTopic(name) || pattern.includes('__');
  const matched: string[] = [];
  let checkedCount = 0;
  let cost = 0;
  for (const name of names) {
    cost += compiled.programSize() * name.length;
    if (cost > MAX_MATCHING_COST && checkedCount > 0) break;
    checkedCount += 1;
    if (isWanted(name) && compiled.matches(name)) matched.push(name);
  }
  return { matched, checkedCount };
}

function compile(pattern: string): RE2JS | Failure {
  if (pattern.length > MAX_PATTERN_LENGTH) {
    return invalid(pattern, `has ${pattern.length} characters, above the limit of ${MAX_PATTERN_LENGTH}`);
  }
  let repetition = pattern.length;
  for (const [, least, most] of pattern.matchAll(/\{(\d+)(?:,(\d*))?\}/g)) {
    repetition *= Math.max(1, Number(least), Number(most || 0));
  }
  if (repetition > MAX_REPETITION) return invalid(pattern, 'repeats too much');
  try {
    return RE2JS.compile(pattern);
  } catch (error) {
    if (error instanceof RE2JSException) return invalid(pattern, `is not valid: ${error.message}`);
    throw error;
  }
}

function invalid(pattern: string, why: string): Failure {
  return failure('INVALID_REGULAR_EXPRESSION', `The topic pattern ${pattern.slice(0, 100)} ${why}.`);
}
