// Combines the overrides of a group with the defaults of its namespace.
import { checkGroupOverrides, type ConfigOverrides } from '@tidemark/config';

/**
 * Caches the results of `withGroupDefaults`. The same inputs must yield the same object, because callers
 * cache parsed settings by its identity.
 */
const combined = new WeakMap<ConfigOverrides, { defaults: ConfigOverrides; all: ConfigOverrides }>();

/**
 * Leaves out defaults that contradict an override, such as a list of retry delays for a group that has a
 * backoff.
 */
export function withGroupDefaults(own: ConfigOverrides, defaults: ConfigOverrides): ConfigOverrides {
  if (defaults.size === 0) return own;
  if (own.size === 0) return defaults;
  const known = combined.get(own);
  if (known?.defaults === defaults) return known.all;
  let all = new Map([...defaults, ...own]);
  if (checkGroupOverrides(all).length > 0) {
    all = new Map(own);
    for (const [name, value] of defaults) {
      if (!own.has(name) && checkGroupOverrides(all.set(name, value)).length > 0) all.delete(name);
    }
  }
  combined.set(own, { defaults, all });
  return all;
}
