// Plans the namespaces of a manifest. A plan never deletes one.
import type { ManifestChange } from './manifest-change.ts';
import type { NamespaceManifest } from './manifest.ts';

type Line = Pick<ManifestChange, 'kind' | 'text'>;
type Values = Readonly<Record<string, number | string | undefined>>;

const SETTINGS = ['limits', 'topicDefaults', 'groupDefaults'] as const;

/**
 * Users are removed only with `prune`, because they lose their passwords. The changes of one namespace share
 * an action.
 */
export function namespaceChanges(
  current: NamespaceManifest | undefined,
  wanted: NamespaceManifest,
  prune: boolean,
): ManifestChange[] {
  const { name, ...options } = wanted;
  const before = current?.users ?? [];
  const after = new Set(wanted.users ?? before);
  const addUsers = [...after].filter((user) => !before.includes(user));
  const removeUsers = prune ? before.filter((user) => !after.has(user)) : [];
  const settings = SETTINGS.map((field) => ({
    field,
    found: differences({ ...current?.[field] }, { ...(wanted[field] ?? current?.[field]) }),
  }));
  const lines: Line[] = [
    ...(current === undefined ? [{ kind: 'add', text: '' } as const] : []),
    ...addUsers.map((user): Line => ({ kind: 'add', text: ` user ${user}` })),
    ...removeUsers.map((user): Line => ({
      kind: 'remove',
      text: ` user ${user}: loses its password and is locked`,
    })),
    ...settings.flatMap(({ field, found }) =>
      found.map(({ key, from, to }): Line => ({
        kind: from === undefined ? 'add' : to === undefined ? 'remove' : 'change',
        text: ` ${field} ${key}: ${from ?? '(none)'} -> ${to ?? '(none)'}`,
      })),
    ),
  ];
  const changed = Object.fromEntries(
    settings.map(({ field, found }) => [
      field,
      Object.fromEntries(found.map(({ key, to = null }) => [key, to])),
    ]),
  );
  const action: ManifestChange['action'] =
    current === undefined
      ? { type: 'createNamespace', name, options }
      : { type: 'alterNamespace', name, changes: { ...changed, addUsers, removeUsers } };
  return lines.map(({ kind, text }) => ({ kind, text: `namespace ${name}${text}`, action }));
}

const differences = (current: Values, wanted: Values) =>
  Object.keys({ ...current, ...wanted })
    .sort()
    .map((key) => ({ key, from: current[key], to: wanted[key] }))
    .filter(({ from, to }) => from !== to);
