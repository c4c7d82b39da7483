// Specifies a setting: type, default, range, unit and documentation. Configuration files, environment
// variables, flags, DescribeConfigs and docs/reference/configuration.md all use these specs. Names and
// defaults are Kafka's unless stated otherwise.

import { MAX_INT32 } from '@tidemark/core';
import { NO_LIMIT } from './no-limit.ts';

export type ConfigType = 'boolean' | 'int' | 'long' | 'double' | 'string' | 'list' | 'enum' | 'password';

/**
 * `int`, `long` and `double` settings have numbers, `list` settings have arrays of strings. `string`, `enum`
 * and `password` have strings.
 */
export type ConfigValue = boolean | number | string | readonly string[];

export interface ConfigSpec<T extends ConfigType = ConfigType, V extends string = string> {
  readonly type: T;
  readonly default: ConfigValue;
  /** Describes a default that depends on other settings. `default` is then the most common value. */
  readonly derivedDefault?: string;
  /** The range of a number, inclusive. */
  readonly min?: number;
  readonly max?: number;
  /**
   * For a `long`: a number that means "no limit", in addition to Kafka's largest value. It is converted to
   * `NO_LIMIT`.
   */
  readonly noLimit?: -1;
  /** All negative numbers mean the same as `noLimit`. */
  readonly anyNegative?: true;
  /** The allowed values of an `enum`, or of the items of a `list`. */
  readonly values?: readonly V[];
  /**
   * Added to the error message for a value that is not in `values`, for example to explain why a Kafka value
   * is missing.
   */
  readonly valuesNote?: string;
  readonly unit?: 'ms' | 'bytes' | 'messages';
  readonly doc: string;
  /** Where the setting applies. `both` means a broker setting with a topic override. */
  readonly scope: 'broker' | 'topic' | 'both' | 'group' | 'client';
  /** The topic setting that overrides this broker setting, if `scope` is `both`. */
  readonly topicOverride?: string;
  /** The broker setting that is the default of this topic or group setting. */
  readonly brokerDefault?: string;
  /** Whether AlterConfigs can change the setting at run time. */
  readonly dynamic: boolean;
  /** The value is redacted in all output. It can be read from a file named by a `*_FILE` variable. */
  readonly sensitive: boolean;
  /** Whether the setting does not exist in Kafka. */
  readonly own: boolean;
  /** For a setting of Kafka that is accepted but has no effect: the reason, as a sentence. */
  readonly ignored?: string;
  /**
   * Returns what is wrong with a value of the right type, or undefined. For rules that type and range cannot
   * express.
   */
  readonly check?: (value: ConfigValue) => { readonly cause: string; readonly remedy: string } | undefined;
}

export interface ConfigDescriptor<
  N extends string = string,
  T extends ConfigType = ConfigType,
  V extends string = string,
> extends ConfigSpec<T, V> {
  readonly name: N;
}

export type ConfigSpecs = Readonly<Record<string, ConfigSpec>>;
export type ConfigName<S extends ConfigSpecs> = keyof S & string;

/** The TypeScript type of a setting's value. */
export type ValueOf<D extends ConfigSpec> =
  D extends ConfigSpec<infer T, infer V>
    ? T extends 'boolean'
      ? boolean
      : T extends 'int' | 'long' | 'double'
        ? number
        : T extends 'list'
          ? readonly V[]
          : V
    : never;

/** The names of the settings with one of the given types. */
export type NamesOfType<S extends ConfigSpecs, T extends ConfigType> = {
  [N in ConfigName<S>]: S[N]['type'] extends T ? N : never;
}[ConfigName<S>];

type Extra = Partial<
  Pick<
    ConfigSpec,
    | 'derivedDefault'
    | 'dynamic'
    | 'sensitive'
    | 'own'
    | 'check'
    | 'topicOverride'
    | 'brokerDefault'
    | 'scope'
    | 'ignored'
  >
> & { readonly doc: string };
type Bounds = Pick<ConfigSpec, 'min' | 'max' | 'unit' | 'noLimit' | 'anyNegative'>;

/** The default scope is `both` if there is a topic override, otherwise `broker`. */
function spec<T extends ConfigType, V extends string>(
  type: T,
  value: ConfigValue,
  rest: Extra & Partial<ConfigSpec<T, V>>,
): ConfigSpec<T, V> {
  const scope = rest.topicOverride === undefined ? 'broker' : 'both';
  return { dynamic: false, sensitive: false, own: false, scope, ...rest, type, default: value };
}

/** A 32-bit integer. The default minimum is 0. */
export function int(value: number, rest: Extra & Bounds): ConfigSpec<'int'> {
  return spec('int', value, { min: 0, max: MAX_INT32, ...rest });
}

/**
 * A 64-bit integer. Values above `MAX_FINITE_LIMIT` become `NO_LIMIT`, which is rejected if there is a `max`.
 */
export function long(value: number, rest: Extra & Bounds): ConfigSpec<'long'> {
  return spec('long', value, { min: 0, max: NO_LIMIT, ...rest });
}

export function double(value: number, rest: Extra & Bounds): ConfigSpec<'double'> {
  return spec('double', value, rest);
}

export function boolean(value: boolean, rest: Extra): ConfigSpec<'boolean'> {
  return spec('boolean', value, rest);
}

export function string(value: string, rest: Extra): ConfigSpec<'string'> {
  return spec('string', value, rest);
}

export function password(value: string, rest: Extra): ConfigSpec<'password'> {
  return spec('password', value, { ...rest, sensitive: true });
}

export function list<V extends string = string>(
  value: readonly NoInfer<V>[],
  rest: Extra & { readonly values?: readonly V[]; readonly valuesNote?: string },
): ConfigSpec<'list', V> {
  return spec('list', value, rest);
}

export function oneOf<const V extends string>(
  values: readonly V[],
  value: NoInfer<V>,
  rest: Extra & { readonly valuesNote?: string },
): ConfigSpec<'enum', V> {
  return spec('enum', value, { ...rest, values });
}

/**
 * Describes the values of a boolean, enum or number setting, such as "a whole number from 1 to 100". Returns
 * undefined if `value` is one of them.
 */
export function expectedValue(setting: ConfigSpec, value: unknown): string | undefined {
  const { type, unit, min = -Infinity, max = NO_LIMIT } = setting;
  const choices: readonly (boolean | string)[] | undefined =
    type === 'boolean' ? [true, false] : setting.values;
  if (choices !== undefined) return choices.some((each) => each === value) ? undefined : choices.join(' or ');
  const isInRange = typeof value === 'number' && value >= min && value <= max;
  if (isInRange && (type === 'double' || Number.isSafeInteger(value))) return undefined;
  const range = max === NO_LIMIT ? `of at least ${min}` : `from ${min} to ${max}`;
  if (unit === 'ms') return `a duration ${range} ms`;
  if (unit === 'bytes') return `a size ${range} bytes`;
  return `a ${type === 'double' ? '' : 'whole '}number ${range}`;
}
