// Settings that were changed at run time, as the metadata contains them.

import { type ConfigKeys, type ConfigSetting, specOf } from './config.ts';
import type { ConfigProblem, ConfigSource } from './problem.ts';
import { checkSetting } from './resolve.ts';

/** Overrides by name, with values as text, as stored in the metadata. */
export type ConfigOverrides = ReadonlyMap<string, string>;

/** Further unknown names are not reported, because finding a similar name for each takes 0.1 ms. */
const MAX_PROBLEMS = 20;

/** Checks the names and values of overrides. Those with problems are not among the settings. */
export function checkOverrides(
  table: ConfigKeys,
  overrides: ConfigOverrides,
  source: ConfigSource,
): { settings: Map<string, ConfigSetting>; problems: ConfigProblem[] } {
  const settings = new Map<string, ConfigSetting>();
  const problems: ConfigProblem[] = [];
  for (const [name, value] of overrides) {
    if (problems.length >= MAX_PROBLEMS && specOf(table, name) === undefined) continue;
    const checked = checkSetting(table, name, value, source);
    if ('cause' in checked) problems.push(checked);
    else settings.set(name, checked);
  }
  return { settings, problems };
}
