// Settings that were changed at run time, as the metadata contains them.

import type { ConfigKeys, ConfigSetting } from './config.ts';
import type { ConfigProblem, ConfigSource } from './problem.ts';
import { checkSetting } from './resolve.ts';

/** Overrides by name, with values as text, as stored in the metadata. */
export type ConfigOverrides = ReadonlyMap<string, string>;

/** Checks the names and values of overrides. Those with problems are not among the settings. */
export function checkOverrides(
  table: ConfigKeys,
  overrides: ConfigOverrides,
  source: ConfigSource,
): { settings: Map<string, ConfigSetting>; problems: ConfigProblem[] } {
  const settings = new Map<string, ConfigSetting>();
  const problems: ConfigProblem[] = [];
  for (const [name, value] of overrides) {
    const checked = checkSetting(table, name, value, source);
    if ('cause' in checked) problems.push(checked);
    else settings.set(name, checked);
  }
  return { settings, problems };
}
