// Adds, removes and lists the bindings of groups and queues.
import type { Admin, TypedBinding } from '@tidemark/client/admin';
import { hasRetentionGroup, lacksRetentionGroup, RETENTION_GROUPS_CONFIG } from '@tidemark/config';
import type { TidemarkError } from '@tidemark/core';

/** The bindings of a group to one topic, as options and manifests have them. Without any, the group gets no new records of the topic. */
export interface BindingSet {
  readonly group: string;
  readonly topic: string;
  readonly patterns?: readonly string[];
  readonly keys?: readonly string[];
  readonly selectors?: readonly string[];
  readonly fanout?: boolean;
}

/** Without duplicates. */
export const bindingsIn = ({ patterns, keys, selectors, fanout }: BindingSet): readonly TypedBinding[] => [
  ...[...new Set(patterns)].map((pattern) => ({ type: 'topic', pattern }) as const),
  ...[...new Set(keys)].map((key) => ({ type: 'direct', key }) as const),
  ...[...new Set(selectors)].map((selector) => ({ type: 'headers', selector }) as const),
  ...(fanout === true ? [{ type: 'fanout' } as const] : []),
];

/** `pattern "order.*"`, with the terms of the options. Different bindings have different texts. */
export function formatBinding(binding: TypedBinding): string {
  switch (binding.type) {
    case 'topic':
      return `pattern ${JSON.stringify(binding.pattern)}`;
    case 'direct':
      return `key ${JSON.stringify(binding.key)}`;
    case 'headers':
      return `selector ${JSON.stringify(binding.selector)}`;
    case 'fanout':
      return 'fanout';
  }
}

/** Sorted by group and topic. */
export async function listBindings(
  admin: Admin,
  filter: { readonly groupId?: string; readonly topic?: string } = {},
): Promise<readonly BindingSet[]> {
  const listed = await admin.groups.listBindings(filter);
  const sets = listed.map(({ groupId: group, topic, bindings }): BindingSet => {
    const patterns = bindings.flatMap((each) => (each.type === 'topic' ? [each.pattern] : [])).sort();
    const keys = bindings.flatMap((each) => (each.type === 'direct' ? [each.key] : [])).sort();
    const selectors = bindings.flatMap((each) => (each.type === 'headers' ? [each.selector] : [])).sort();
    return {
      group,
      topic,
      ...(patterns.length > 0 && { patterns }),
      ...(keys.length > 0 && { keys }),
      ...(selectors.length > 0 && { selectors }),
      ...(bindings.some(({ type }) => type === 'fanout') && { fanout: true }),
    };
  });
  return sets.sort((one, other) => (formatBindingTarget(one) < formatBindingTarget(other) ? -1 : 1));
}

/** `mails to orders`. */
export const formatBindingTarget = ({ group, topic }: BindingSet): string => `${group} to ${topic}`;

/**
 * Resolves with false if the group already had these bindings. If the group is a queue, the topic also has to keep its unfinished jobs.
 * `onNotRetained` is called if that cannot be set.
 */
export async function bindGroup(
  admin: Admin,
  set: BindingSet,
  onNotRetained: (error: TidemarkError) => void,
): Promise<boolean> {
  const isChanged = await admin.groups.bind(set.group, set.topic, bindingsIn(set));
  const error = set.group === set.topic ? undefined : await retainForQueue(admin, set);
  if (error !== undefined) onNotRetained(error);
  return isChanged;
}

/** Whether the topic with the name of the group keeps jobs for it. False if its settings cannot be read. */
export async function isQueueGroup(admin: Admin, group: string): Promise<boolean> {
  const [own] = await admin.configs.describeMany([{ type: 'topic', name: group }], [RETENTION_GROUPS_CONFIG]);
  return hasRetentionGroup(own!.entries[0]?.value, group);
}

async function retainForQueue(
  admin: Admin,
  { group, topic }: BindingSet,
): Promise<TidemarkError | undefined> {
  const resource = { type: 'topic', name: topic } as const;
  if (!(await isQueueGroup(admin, group))) return undefined;
  const [bound] = await admin.configs.describeMany([resource], [RETENTION_GROUPS_CONFIG]);
  const value = bound!.entries.find(({ source }) => source === 'dynamic-topic')?.value;
  if (bound!.error !== undefined || !lacksRetentionGroup(value, group)) return bound!.error;
  const [altered] = await admin.configs.alterMany([
    { resource, changes: {}, append: { [RETENTION_GROUPS_CONFIG]: group } },
  ]);
  return altered!.error;
}
