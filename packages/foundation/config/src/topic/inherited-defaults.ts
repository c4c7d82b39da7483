// Which defaults of a namespace a new topic gets. A default for tiered storage must not make the topic's own
// settings invalid, because applications such as Kafka Streams create compacted and short-lived topics
// without knowing of it.

import { parseQuantity } from '../quantity.ts';
import { REMOTE_STORAGE_CONFIG } from './remote-storage-configs.ts';

type Overrides = ReadonlyMap<string, string>;

/** NaN if the limit is absent or invalid. */
function limitOf(text: string | undefined, unit: 'ms' | 'bytes'): number {
  const limit = parseQuantity(text ?? '', unit) ?? Number(text);
  return limit === -1 ? Infinity : limit;
}

/**
 * Returns the namespace's `defaults` without the settings that conflict with the topic's `own` settings,
 * which need not have been validated.
 */
export function inheritedTopicDefaults(defaults: Overrides, own: Overrides): Overrides {
  const inherited = new Map(defaults);
  if (own.get('cleanup.policy')?.includes('compact') === true) inherited.delete(REMOTE_STORAGE_CONFIG);
  for (const unit of ['ms', 'bytes'] as const) {
    const local = `local.retention.${unit}`;
    if (limitOf(defaults.get(local), unit) > limitOf(own.get(`retention.${unit}`), unit))
      inherited.delete(local);
  }
  return inherited;
}
