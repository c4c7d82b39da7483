// Formats and lists the bindings of groups and queues.
import type { Admin, TypedBinding } from '@tidemark/client/admin';

/**
 * The bindings of a group to one topic, as options and manifests have them. Without any, the group gets no
 * new records of the topic.
 */
export interface BindingSet {
  readonly group: string;
  readonly topic: string;
  readonly patterns?: readonly string[];
  readonly keys?: readonly string[];
  readonly selectors?: readonly string[];
  readonly fanout?: boolean;
}

/** Converts a binding set to a list of single bindings without duplicates. */
export const bindingsIn = ({ patterns, keys, selectors, fanout }: BindingSet): readonly TypedBinding[] => [
  ...[...new Set(patterns)].map((pattern) => ({ type: 'topic', pattern }) as const),
  ...[...new Set(keys)].map((key) => ({ type: 'direct', key }) as const),
  ...[...new Set(selectors)].map((selector) => ({ type: 'headers', selector }) as const),
  ...(fanout === true ? [{ type: 'fanout' } as const] : []),
];

/**
 * Formats a binding like `pattern "order.*"`, using the names of the options. Different bindings have
 * different texts.
 */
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

/** Formats the group and topic of a binding set, for example `mails to orders`. */
export const formatBindingTarget = ({ group, topic }: BindingSet): string => `${group} to ${topic}`;
