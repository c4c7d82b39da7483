// The topics of a metadata image for groups with the consumer protocol, and their topic patterns (RE2, as in
// Kafka).
//
// Contract: the cost of a pattern is limited for each call, so that it cannot block the event loop for long.

import { isFailure, isInternalTopic, type Clock } from '@tidemark/core';
import type { MetadataImage, TopicImage } from '@tidemark/controller';
import type { DirectoryTopic, TopicDirectory } from '@tidemark/group';
import { compileTopicPattern } from './topic-pattern.ts';

/** Time budget of one call for matching topic names against a pattern, in ms. */
const STEP_MS = 50;
/**
 * Amount of matching that one call does regardless of STEP_MS, so that small clusters get their result in one
 * call even on a busy machine. The unit is the worst-case cost: instructions of the compiled pattern times
 * the total length of the names.
 */
const UNTIMED_COST = 10_000_000;

export function topicsOfImage(image: MetadataImage, clock: Pick<Clock, 'monotonicMs'>): TopicDirectory {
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
    matching: (pattern, names) => matchingNames(pattern, names, clock),
  };
}

function matchingNames(
  pattern: string,
  names: readonly string[],
  clock: Pick<Clock, 'monotonicMs'>,
): ReturnType<TopicDirectory['matching']> {
  const compiled = compileTopicPattern(pattern);
  if (isFailure(compiled)) return compiled;
  const endMs = clock.monotonicMs() + STEP_MS;
  // Internal topics match only if the pattern contains `__`. In Kafka, `.*` matches them too, which
  // applications rarely want.
  const isWanted = (name: string): boolean => !isInternalTopic(name) || pattern.includes('__');
  const matched: string[] = [];
  let checkedCount = 0;
  let cost = 0;
  for (const name of names) {
    cost += compiled.programSize() * name.length;
    if (cost > UNTIMED_COST && checkedCount > 0 && clock.monotonicMs() >= endMs) break;
    checkedCount += 1;
    if (isWanted(name) && compiled.testExact(name)) matched.push(name);
  }
  return { matched, checkedCount };
}
