// Plans the bindings of a manifest.
import type { TypedBinding } from '@tidemark/client/admin';
import {
  hasRetentionGroup,
  lacksRetentionGroup,
  RETENTION_GROUPS_CONFIG,
  retentionGroupsOf,
} from '@tidemark/config';
import { bindingsIn, formatBinding, formatBindingTarget, type BindingSet } from '../groups/group-bindings.ts';
import type { ManifestChange } from './manifest-change.ts';
import type { Manifest, TopicManifest } from './manifest.ts';
import { queueNamesIn } from './queue-plan.ts';

/**
 * A listed group gets exactly the listed bindings to the topic. All additions come first, so that no record
 * is unroutable in between.
 */
export function bindingChanges(
  current: readonly BindingSet[],
  wanted: readonly BindingSet[],
  prune: boolean,
): ManifestChange[] {
  const byTarget = (sets: readonly BindingSet[]) =>
    new Map(sets.map((set) => [formatBindingTarget(set), set]));
  const [now, then] = [byTarget(current), byTarget(wanted)];
  return [
    ...[...then].flatMap(([target, set]) =>
      now.has(target) || bindingsIn(set).length > 0
        ? changes('add', set, difference(set, now.get(target)))
        : [emptyBinding(set)],
    ),
    ...[...now].flatMap(([target, set]) =>
      prune || then.has(target) ? changes('remove', set, difference(set, then.get(target))) : [],
    ),
  ];
}

function difference(set: BindingSet, other: BindingSet | undefined): readonly TypedBinding[] {
  const texts = new Set(other && bindingsIn(other).map(formatBinding));
  return bindingsIn(set).filter((binding) => !texts.has(formatBinding(binding)));
}

function changes(
  kind: 'add' | 'remove',
  set: BindingSet,
  bindings: readonly TypedBinding[],
): ManifestChange[] {
  const action = {
    type: kind === 'add' ? 'bind' : 'unbind',
    group: set.group,
    topic: set.topic,
    bindings,
  } as const;
  return bindings.map((binding) => ({
    kind,
    text: `binding ${formatBindingTarget(set)}: ${formatBinding(binding)}`,
    action,
  }));
}

/**
 * Plans an explicitly empty set of bindings. This change is needed because a group that was never bound gets
 * all records of the topic.
 */
const emptyBinding = (set: BindingSet): ManifestChange => ({
  kind: 'add',
  text: `binding ${formatBindingTarget(set)}: no records`,
  action: { type: 'bindToNothing', group: set.group, topic: set.topic },
});

const retentionOf = (topic: TopicManifest | undefined): string | undefined =>
  topic?.configs?.[RETENTION_GROUPS_CONFIG];

/**
 * The topics of `wanted`, with the groups that the brokers add to `share.retention.groups` when they are
 * bound. Otherwise the exact `configs` of a topic would remove them again.
 */
export function withQueueRetention(current: Manifest, wanted: Manifest): readonly TopicManifest[] {
  const byName = ({ topics }: Manifest) => new Map(topics.map((topic) => [topic.name, topic]));
  const [now, then] = [byName(current), byName(wanted)];
  const retains = (topic: TopicManifest | undefined, group: string): boolean =>
    hasRetentionGroup(retentionOf(topic), group);
  const queues = queueNamesIn(current, wanted);
  const bound = new Set(current.bindings?.map(formatBindingTarget));
  const retained = [
    ...(current.bindings ?? []).filter(({ group, topic }) => retains(now.get(topic), group)),
    ...(wanted.bindings ?? [])
      .filter((set) => !bound.has(formatBindingTarget(set)))
      .filter(({ group }) => queues.has(group)),
  ];
  for (const { group, topic: name } of retained) {
    const configs = then.get(name)?.configs;
    if (configs === undefined) continue;
    const value = configs[RETENTION_GROUPS_CONFIG];
    if (!lacksRetentionGroup(value, group)) continue;
    // The groups keep their current order, because the plan would show a different order as a change.
    const groups = new Set([...retentionGroupsOf(value), group]);
    const ordered = new Set([
      ...retentionGroupsOf(retentionOf(now.get(name))).filter((each) => groups.has(each)),
      ...groups,
    ]);
    then.set(name, {
      ...then.get(name),
      name,
      configs: { ...configs, [RETENTION_GROUPS_CONFIG]: [...ordered].join() },
    });
  }
  return [...then.values()];
}
