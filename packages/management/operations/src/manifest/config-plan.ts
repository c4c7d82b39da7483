// Plans the settings of one topic or group.
import type { ConfigResourceRef } from '@tidemark/client/admin';
import { PAUSED_CONFIG, ACCESS_MODE_CONFIG } from '@tidemark/config';
import { isMoveSetting } from '../moves/reassignment-throttle.ts';
import type { ManifestChange } from './manifest-change.ts';

type Configs = Readonly<Record<string, string>>;

/**
 * Throttles, pauses and access modes belong to a running operation. A deployment must neither end them nor
 * bring them back.
 */
export const withoutTemporarySettings = (configs: Configs = {}): Configs =>
  Object.fromEntries(
    Object.entries(configs).filter(
      ([name]) => name !== PAUSED_CONFIG && name !== ACCESS_MODE_CONFIG && !isMoveSetting(name),
    ),
  );

/** The changes share one action, because some settings are valid only together. */
export function configChanges(
  resource: ConfigResourceRef,
  current: Configs | undefined,
  wanted: Configs | undefined,
): ManifestChange[] {
  if (wanted === undefined) return [];
  const names = Object.keys({ ...withoutTemporarySettings(current), ...wanted })
    .filter((name) => current?.[name] !== wanted[name])
    .sort();
  const changes = Object.fromEntries(names.map((name) => [name, wanted[name] ?? null]));
  const action = { type: 'alterConfigs', alteration: { resource, changes } } as const;
  return names.map((name) => {
    const [before, after] = [current?.[name], wanted[name]];
    return {
      kind: before === undefined ? 'add' : after === undefined ? 'remove' : 'change',
      text: `${resource.type} ${resource.name} ${name}: ${before ?? '(default)'} -> ${after ?? '(default)'}`,
      action,
    };
  });
}
