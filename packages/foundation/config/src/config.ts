// Tables of settings, and validated configurations for them. A Config has typed values with their sources. It
// is immutable; `overlaid` returns a copy with other settings.

import { invariant } from '@tidemark/core';
import type {
  ConfigDescriptor,
  ConfigName,
  ConfigSpec,
  ConfigSpecs,
  ConfigType,
  ConfigValue,
  NamesOfType,
  ValueOf,
} from './descriptor.ts';
import { REDACTED, type ConfigProblem, type ConfigSource } from './problem.ts';
import { formatSetting } from './value.ts';

/** A check that involves several settings. Returns the conflicts, each with its cause and remedy. */
export type ConfigRule<S extends ConfigSpecs> = (config: Config<S>) => readonly ConfigProblem[];

/** The parts of a table that do not depend on the types of its settings. */
export interface ConfigKeys {
  /** What the settings belong to, such as `broker` or `producer`. Used in error messages. */
  readonly title: string;
  readonly specs: ConfigSpecs;
  /**
   * Returns the spec of a setting outside `specs`: one with a prefix such as `listener.name.<name>.`, or one
   * that is ignored.
   */
  readonly family?: (name: string) => ConfigSpec | undefined;
  /** Kafka settings that this version does not support, with what to do instead. */
  readonly elsewhere?: Readonly<Record<string, string>>;
  /** Names that other Kafka clients use for these settings. */
  readonly synonyms?: Readonly<Record<string, string>>;
}

export interface ConfigTable<S extends ConfigSpecs> extends ConfigKeys {
  readonly specs: S;
  /** Defaults that depend on other settings. They must not depend on each other in a cycle. */
  readonly derived?: { readonly [N in ConfigName<S>]?: (config: Config<S>) => ValueOf<S[N]> };
  readonly rules?: readonly ConfigRule<S>[];
  readonly compatibility?: KafkaCompatibility<S>;
}

/** A setting as it was given, before it is validated. */
export interface RawSetting {
  readonly name: string;
  readonly value: ConfigValue;
  readonly source: ConfigSource;
}

/** A given setting that has no effect. Its value is left out, because the value could be a secret. */
export interface IgnoredSetting {
  readonly name: string;
  readonly source: ConfigSource;
  /** A sentence that explains why the setting is ignored. */
  readonly reason: string;
}

/**
 * How a table accepts a configuration that was written for Kafka. The functions see only the valid settings.
 */
export interface KafkaCompatibility<S extends ConfigSpecs> {
  /**
   * Reads Kafka's environment variables. They take precedence over the file, but not over Tidemark's
   * variables.
   */
  variables(environment: Readonly<Record<string, string | undefined>>): {
    readonly given: readonly RawSetting[];
    readonly ignored: readonly IgnoredSetting[];
    readonly problems: readonly ConfigProblem[];
  };
  /** Returns the reason to ignore an invalid setting, or undefined if it is an error. */
  tolerates(setting: RawSetting, config: Config<S>): string | undefined;
  /** Whether a later line of the file may override an earlier one. */
  allowsDuplicates(config: Config<S>): boolean;
  /** Returns the settings that are set through an alias, such as `node.id` through `broker.id`. */
  implied(config: Config<S>): ReadonlyMap<string, ConfigSetting>;
}

export interface ConfigSetting {
  readonly value: ConfigValue;
  readonly source: ConfigSource;
  /** The original text of a `NO_LIMIT` value, so that tools read back exactly what they have set. */
  readonly text?: string;
}

/** A setting as shown by DescribeConfigs and the CLI. */
export interface ConfigEntry {
  readonly name: string;
  /** The value as text. Sensitive values are redacted. */
  readonly value: string;
  readonly source: ConfigSource;
  readonly descriptor: ConfigDescriptor;
}

const DEFAULT_SOURCE: ConfigSource = { kind: 'default', where: 'default' };

export function configTable<S extends ConfigSpecs>(table: ConfigTable<S>): ConfigTable<S> {
  return table;
}

/** Returns the spec of a setting, including settings with a prefix. */
export function specOf(table: ConfigKeys, name: string): ConfigSpec | undefined {
  return Object.hasOwn(table.specs, name) ? table.specs[name] : table.family?.(name);
}

/** Returns the descriptors in the order of the table. */
export function configDescriptors(table: ConfigKeys): readonly ConfigDescriptor[] {
  return Object.entries(table.specs).map(([name, spec]) => ({ ...spec, name }));
}

export class Config<S extends ConfigSpecs> {
  readonly table: ConfigTable<S>;
  readonly #settings: ReadonlyMap<string, ConfigSetting>;

  /** The values in `settings` must be valid. Use `resolveConfig` to validate them. */
  constructor(table: ConfigTable<S>, settings: ReadonlyMap<string, ConfigSetting>) {
    this.table = table;
    this.#settings = settings;
  }

  get<N extends ConfigName<S>>(name: N): ValueOf<S[N]> {
    const set = this.#settings.get(name);
    if (set !== undefined) return set.value as ValueOf<S[N]>;
    const derive = this.table.derived?.[name];
    if (derive !== undefined) return derive(this);
    return this.#spec(name).default as ValueOf<S[N]>;
  }

  /** Returns the value of a setting of type `int` or `long`. */
  getInt(name: NamesOfType<S, 'int' | 'long'>): number {
    return this.#typed(name, ['int', 'long']) as number;
  }

  getDouble(name: NamesOfType<S, 'double'>): number {
    return this.#typed(name, ['double']) as number;
  }

  getBoolean(name: NamesOfType<S, 'boolean'>): boolean {
    return this.#typed(name, ['boolean']) as boolean;
  }

  getString(name: NamesOfType<S, 'string' | 'enum' | 'password'>): string {
    return this.#typed(name, ['string', 'enum', 'password']) as string;
  }

  getList(name: NamesOfType<S, 'list'>): readonly string[] {
    return this.#typed(name, ['list']) as readonly string[];
  }

  /** Whether the setting was set explicitly. */
  isSet(name: ConfigName<S>): boolean {
    return this.#settings.has(name);
  }

  source(name: ConfigName<S>): ConfigSource {
    return this.#settings.get(name)?.source ?? DEFAULT_SOURCE;
  }

  /** Returns a copy of this configuration in which `settings` take precedence. */
  overlaid(settings: ReadonlyMap<string, ConfigSetting>): Config<S> {
    if (settings.size === 0) return this;
    return new Config(this.table, new Map([...this.#settings, ...settings]));
  }

  /** Returns a copy of this configuration in which the setting has its default. */
  without(name: ConfigName<S>): Config<S> {
    return new Config(this.table, new Map([...this.#settings].filter(([each]) => each !== name)));
  }

  /** Returns the value and source of a setting, or undefined if it has its default. */
  setting(name: ConfigName<S>): ConfigSetting | undefined {
    return this.#settings.get(name);
  }

  /** Like `setting`, but also accepts names with a prefix. */
  settingOf(name: string): ConfigSetting | undefined {
    return this.#settings.get(name);
  }

  /** Returns the names of all settings that were set explicitly, including those with a prefix. */
  names(): readonly string[] {
    return [...this.#settings.keys()];
  }

  /**
   * Returns all settings with their effective values, and those with a prefix if they are set. Sensitive
   * values are redacted.
   */
  entries(): readonly ConfigEntry[] {
    const given = this.names()
      .filter((name) => !Object.hasOwn(this.table.specs, name))
      .sort()
      .map((name) => ({ ...this.#spec(name), name }));
    return [...configDescriptors(this.table), ...given].map((descriptor) => ({
      name: descriptor.name,
      value: this.shown(descriptor.name as ConfigName<S>),
      source: this.source(descriptor.name as ConfigName<S>),
      descriptor,
    }));
  }

  /** Returns the value as text, redacted if it is sensitive. */
  shown(name: ConfigName<S>): string {
    const spec = this.#spec(name);
    const text = this.#settings.get(name)?.text ?? formatSetting(spec, this.get(name));
    return spec.sensitive && text !== '' ? REDACTED : text;
  }

  /** Returns a problem with the value and source of the setting. */
  problem(name: ConfigName<S>, cause: string, remedy: string): ConfigProblem {
    return this.problemOf(name, cause, remedy);
  }

  /** Like `problem`, but also accepts names with a prefix. */
  problemOf(name: string, cause: string, remedy: string): ConfigProblem {
    const known = name as ConfigName<S>;
    return { name, value: this.shown(known), source: this.source(known), cause, remedy };
  }

  #spec(name: string) {
    const spec = specOf(this.table, name);
    invariant(spec !== undefined, 'no such config key', { table: this.table.title, name });
    return spec;
  }

  #typed(name: string, types: readonly ConfigType[]): ConfigValue {
    invariant(types.includes(this.#spec(name).type), 'config key read as another type', { name, types });
    return this.get(name);
  }
}
