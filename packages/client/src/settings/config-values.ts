// The types of config values, which the generated interfaces use, and their validation.
import {
  describeProblems,
  resolveConfig,
  type Config,
  type ConfigSpecs,
  type ConfigTable,
  type ConfigValue,
} from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';

/** A number or its string form. Durations and sizes may have a unit: `5`, `'5'`, `'90s'`, `'50KiB'`. */
export type ConfigNumber = number | `${number}${string}`;

/** One or more names, as an array or a comma-separated string. */
export type ConfigList<Name extends string> = Name | `${Name},${string}` | readonly Name[];

/**
 * The type of an unknown setting. No value is assignable to it, and the compiler's error message shows
 * `Hint`.
 */
export interface UnknownSetting<Hint extends string> {
  readonly hint: Hint;
}

/**
 * Settings whose names are only known at run time, e.g. from a file. Unknown names are rejected with a
 * suggestion.
 */
export type ConfigOptions = Readonly<Record<string, ConfigValue | undefined>>;

/** Resolves the settings. Throws INVALID_CONFIG with all problems and their fixes. */
export function resolveClientConfig<S extends ConfigSpecs>(
  table: ConfigTable<S>,
  options: object = {},
): Config<S> {
  const resolved = resolveConfig(table, { options: options as ConfigOptions });
  if (!resolved.ok) throw new TidemarkError('INVALID_CONFIG', describeProblems(resolved.problems));
  return resolved.config;
}
