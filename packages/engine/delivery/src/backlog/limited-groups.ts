// Finds the share groups that have a backlog limit, and the topics that each limit covers.

import { RETENTION_GROUPS_CONFIG, retentionGroupsOf } from '@tidemark/config';
import {
  activeBindings,
  changedGroupConfigs,
  changedTopics,
  haveBindingsChanged,
  type MetadataImage,
  type TopicImage,
} from '@tidemark/controller';
import type { ShareGroupSettings } from '../share-partition/share-settings.ts';

export interface LimitedGroup {
  readonly settings: ShareGroupSettings;
  readonly topics: readonly TopicImage[];
  /** Describes a misconfiguration because of which the limit is not enforced for one of the topics. */
  readonly problem?: string | undefined;
}

const retainedBy = ({ configs }: TopicImage): readonly string[] =>
  retentionGroupsOf(configs.get(RETENTION_GROUPS_CONFIG));

/**
 * Returns false if `findLimitedGroups` certainly has the same result for both images. `isLimited` must report
 * whether a group has a limit in either image.
 */
export function mayAffectLimits(
  image: MetadataImage,
  previous: MetadataImage,
  isLimited: (groupId: string) => boolean,
): boolean {
  const configured = changedGroupConfigs(image, previous);
  if (configured === undefined || configured.some(isLimited) || haveBindingsChanged(image, previous))
    return true;
  return changedTopics(image, previous)
    .flatMap(({ before, after }) => [before ?? [], after ?? []].flat())
    .some((topic) => [...retainedBy(topic), ...(image.bindings(topic.id)?.keys() ?? [])].some(isLimited));
}

/** Returns a map from group ID to the settings and covered topics of each group that has a backlog limit. */
export function findLimitedGroups(
  image: MetadataImage,
  settingsOf: (groupId: string) => ShareGroupSettings,
): ReadonlyMap<string, LimitedGroup> {
  const groups = new Map<string, { settings: ShareGroupSettings; topics: TopicImage[] }>();
  const overflowTargets = new Map<string, Set<string>>();
  for (const topic of image.topics()) {
    const bound = image.bindings(topic.id);
    if (bound === undefined && !topic.configs.has(RETENTION_GROUPS_CONFIG)) continue;
    for (const groupId of new Set([...retainedBy(topic), ...(bound?.keys() ?? [])])) {
      const settings = settingsOf(groupId);
      if (settings.backlogLimit === undefined) continue;
      if (!groups.has(groupId)) groups.set(groupId, { settings, topics: [] });
      groups.get(groupId)!.topics.push(topic);
      if (settings.backlogLimit.overflow === 'dead-letter' && settings.deadLetterTopic !== undefined)
        overflowTargets.set(
          topic.name,
          (overflowTargets.get(topic.name) ?? new Set<string>()).add(settings.deadLetterTopic),
        );
    }
  }
  return new Map(
    [...groups].map(([groupId, group]) => [
      groupId,
      group.settings.backlogLimit!.overflow === 'reject'
        ? checkRejectingTopics(image, groupId, group)
        : withoutOverflowCycles(group, overflowTargets),
    ]),
  );
}

function checkRejectingTopics(
  image: MetadataImage,
  groupId: string,
  { settings, topics }: LimitedGroup,
): LimitedGroup {
  const accepting = topics.filter((topic) => !retainedBy(topic).includes(groupId));
  const unlimited = accepting.find(({ id }) => activeBindings(image.bindings(id)?.get(groupId)).length > 0);
  return {
    settings,
    // If no topic would reject records, count nothing. Counting creates a share group with this ID, but the
    // ID may belong to a consumer group that merely inherited the limit from its namespace.
    topics: accepting.length === topics.length ? [] : topics,
    problem:
      unlimited &&
      `the bound topic ${unlimited.name} rejects no records: add the group to its ${RETENTION_GROUPS_CONFIG}`,
  };
}

/**
 * Exempts topics from the limit if their overflow would return to them. In a cycle of full queues, each dead
 * letter would cause another until the disks are full. `targets` maps each topic to the dead-letter topics
 * that receive its overflow.
 */
function withoutOverflowCycles(
  { settings, topics }: LimitedGroup,
  targets: ReadonlyMap<string, ReadonlySet<string>>,
): LimitedGroup {
  const reached = new Set<string>([settings.deadLetterTopic ?? '']);
  for (const name of reached) for (const target of targets.get(name) ?? []) reached.add(target);
  const cyclic = topics.find(({ name }) => reached.has(name));
  return {
    settings,
    topics: topics.filter(({ name }) => !reached.has(name)),
    problem:
      cyclic &&
      `topic ${cyclic.name} has no limit, because its overflow would return to it: use another dead-letter topic`,
  };
}
