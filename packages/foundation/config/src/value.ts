// Converts settings between text and typed values. Files, environment variables and AlterConfigs have text.
// Library callers can also pass typed values.

import { unreachable } from '@tidemark/core';
import type { ConfigSpec, ConfigType, ConfigValue } from './descriptor.ts';
import { MAX_FINITE_LIMIT, NO_LIMIT } from './no-limit.ts';
import { parseQuantity, suggestQuantity } from './quantity.ts';

export type ParsedValue =
  | { readonly ok: true; readonly value: ConfigValue }
  | { readonly ok: false; readonly cause: string; readonly remedy: string };

/** Java's Long.MAX_VALUE, which means "no limit" in Kafka. */
const MAX_INT64 = 2n ** 63n - 1n;

/** Parses a value and checks its type, its range, the allowed values and the spec's own rules. */
export function parseConfigValue(spec: ConfigSpec, input: ConfigValue): ParsedValue {
  const typed = typedValue(spec, input);
  if (!typed.ok) return typed;
  const wrong = outsideBounds(spec, typed.value) ?? spec.check?.(typed.value);
  return wrong === undefined ? typed : { ok: false, ...wrong };
}

/**
 * Converts a quantity with a unit to a plain number, such as `1d` to 86400000, and removes duplicates from a
 * list of fixed values. Overrides are stored in this form, which all versions can read. Invalid text is
 * returned unchanged, and `parseConfigValue` rejects it.
 */
export function plainConfigText(spec: ConfigSpec | undefined, text: string): string {
  if (spec?.type === 'list' && spec.values !== undefined) {
    return [...new Set(text.split(',').map((member) => member.trim()))].join(',');
  }
  const { unit } = spec ?? {};
  const quantity = unit === 'ms' || unit === 'bytes' ? parseQuantity(text, unit) : undefined;
  return quantity === undefined ? text.trim() : String(quantity);
}

/**
 * Returns text that `parseConfigValue` can read. `NO_LIMIT` becomes the largest value of the type in Java.
 */
export function formatConfigValue(value: ConfigValue, type: ConfigType = 'long'): string {
  if (value === NO_LIMIT) return type === 'double' ? String(Number.MAX_VALUE) : String(MAX_INT64);
  return typeof value === 'object' ? value.join(',') : String(value);
}

/** Like `formatConfigValue`, but writes `NO_LIMIT` as -1 if the setting supports it. */
export function formatSetting(spec: ConfigSpec, value: ConfigValue): string {
  return value === NO_LIMIT && spec.noLimit !== undefined
    ? String(spec.noLimit)
    : formatConfigValue(value, spec.type);
}

/** Returns a sentence for error messages that tells the user which values the setting accepts. */
export function describeValidValues(spec: ConfigSpec): string {
  switch (spec.type) {
    case 'boolean':
      return 'Use true or false.';
    case 'int':
    case 'long':
    case 'double':
      return `Use a ${spec.type === 'double' ? '' : 'whole '}number${range(spec)}${unitNote(spec)}.`;
    case 'enum':
      return `Use ${orList(spec.values ?? [])}.${note(spec)}`;
    case 'list':
      return spec.values === undefined
        ? 'Use names separated by commas.'
        : `Use one or more of ${spec.values.join(', ')}, separated by commas.${note(spec)}`;
    case 'string':
    case 'password':
      return 'Use a string.';
    default:
      return unreachable(spec.type);
  }
}

function unitNote({ unit }: ConfigSpec): string {
  if (unit === undefined) return '';
  return unit === 'ms'
    ? ' (ms), or with a unit, e.g. 90s or 1d'
    : unit === 'bytes'
      ? ' (bytes), or with a unit, e.g. 50KiB'
      : ` (${unit})`;
}

function note(spec: ConfigSpec): string {
  return spec.valuesNote === undefined ? '' : ` ${spec.valuesNote}`;
}

function range({ min, max }: ConfigSpec): string {
  const unbounded = max === undefined || max === NO_LIMIT;
  if (min === undefined) return unbounded ? '' : ` of at most ${max}`;
  return unbounded ? ` of at least ${min}` : ` from ${min} to ${max}`;
}

function orList(values: readonly string[]): string {
  return values.length < 2
    ? values.join('')
    : `${values.slice(0, -1).join(', ')} or ${values[values.length - 1]!}`;
}

function typedValue(spec: ConfigSpec, input: ConfigValue): ParsedValue {
  const reject = (cause: string): ParsedValue => ({ ok: false, cause, remedy: describeValidValues(spec) });
  const text = formatConfigValue(input, spec.type).trim();
  switch (spec.type) {
    case 'boolean': {
      const lower = text.toLowerCase();
      if (lower !== 'true' && lower !== 'false') return reject('is neither true nor false');
      return { ok: true, value: lower === 'true' };
    }
    case 'int':
    case 'long': {
      const digits = plainConfigText(spec, text);
      if (!/^[+-]?\d{1,20}$/.test(digits)) {
        const { unit } = spec;
        const similar = unit === 'ms' || unit === 'bytes' ? suggestQuantity(text, unit) : undefined;
        if (similar === undefined) return reject('is not a whole number');
        return { ok: false, cause: 'has an unknown unit', remedy: `Use e.g. ${similar}.` };
      }
      const exact = BigInt(digits);
      if (exact > MAX_INT64 || exact < -MAX_INT64 - 1n) return reject('does not fit into 64 bits');
      const value = Number(exact);
      const isNoLimit =
        spec.type === 'long' &&
        (value > MAX_FINITE_LIMIT || value === spec.noLimit || (spec.anyNegative === true && value < 0));
      return { ok: true, value: isNoLimit ? NO_LIMIT : value };
    }
    case 'double': {
      const value = Number(text);
      if (text === '' || !Number.isFinite(value)) return reject('is not a number');
      return { ok: true, value: value === Number.MAX_VALUE ? NO_LIMIT : value };
    }
    case 'list': {
      const members = text === '' ? [] : text.split(',').map((member) => member.trim());
      if (members.includes('')) return reject('has an empty item');
      const alien = members.find((member) => spec.values?.includes(member) === false);
      if (alien !== undefined) return reject(`${JSON.stringify(alien)} is not an allowed value`);
      // Kafka ignores duplicates in these lists.
      if (spec.values !== undefined) return { ok: true, value: [...new Set(members)] };
      const seen = new Set<string>();
      const twice = members.find((member) => seen.size === seen.add(member).size);
      if (twice !== undefined) return reject(`lists ${JSON.stringify(twice)} twice`);
      return { ok: true, value: members };
    }
    case 'enum': {
      const value = spec.values?.find((known) => known.toLowerCase() === text.toLowerCase());
      if (value === undefined) return reject('is not an allowed value');
      return { ok: true, value };
    }
    case 'string':
      return { ok: true, value: text };
    case 'password':
      // A secret can begin or end with a space.
      return { ok: true, value: formatConfigValue(input) };
    default:
      return unreachable(spec.type);
  }
}

function outsideBounds(spec: ConfigSpec, value: ConfigValue): { cause: string; remedy: string } | undefined {
  if (typeof value !== 'number' || (value === NO_LIMIT && spec.noLimit !== undefined)) return undefined;
  const { min, max } = spec;
  const remedy = describeValidValues(spec);
  if (min !== undefined && value < min) return { cause: `is below the minimum of ${min}`, remedy };
  if (max !== undefined && value > max) return { cause: `is above the maximum of ${max}`, remedy };
  return undefined;
}
