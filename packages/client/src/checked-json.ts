// The JSON encoder for records, and for the data, results and progress of jobs. It rejects a value that JSON
// would change silently.
import { loneSurrogateError } from './exact-text.ts';
import { isUnsafeNumber, stringifyExactly, type Replacer } from './exact-json.ts';

const REMEDIES: ReadonlyMap<string, string> = new Map([
  ['Error', 'use error.message'],
  ['Map', 'use Object.fromEntries(map)'],
  ['Promise', 'await it'],
  ['Response', 'use response.status or await response.json()'],
  ['Set', 'use [...set]'],
]);

/** A deeper value may have a cycle, which `JSON.stringify` detects on the slow path. */
const MAX_ORDINARY_DEPTH = 100;
/** `JSON.stringify` escapes a surrogate only if it has no partner. */
const ESCAPED_SURROGATE = /(?<!\\)(?:\\\\)*\\ud[89a-f]/;

interface Convertible {
  toJSON(key: string): unknown;
}

export interface JsonChecks {
  /** Stores an undefined element of an array as null, instead of rejecting it. Default: false. */
  readonly allowsUndefinedElements?: boolean;
}

/**
 * Works like `stringifyExactly`, but throws a TypeError for content that a reader would not get back, at any
 * depth: NaN and infinities, bytes, invalid dates, lone surrogates, symbols, undefined in an array, and an
 * object that would become `{}`, such as a Map. Properties that are undefined or functions are left out.
 */
export function checkedJson(value: unknown, checks: JsonChecks = {}): string {
  // A replacer makes JSON.stringify several times slower, so ordinary data does without one.
  const text = isOrdinary(value, 0) ? JSON.stringify(value) : stringifyExactly(value, rejectChanges(checks));
  if (text.includes('\\ud') && ESCAPED_SURROGATE.test(text)) throw loneSurrogateError('a string');
  return text;
}

/** Whether `JSON.stringify` surely keeps the value's content. */
function isOrdinary(value: unknown, depth: number): boolean {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return true;
  if (typeof value === 'number') return !isUnsafeNumber(value);
  if (typeof value !== 'object' || depth > MAX_ORDINARY_DEPTH || ArrayBuffer.isView(value)) return false;
  if (value instanceof Date) return !Number.isNaN(value.getTime());
  if ('toJSON' in value)
    return typeof value.toJSON === 'function' && isOrdinaryForm((value as Convertible).toJSON(''), depth);
  if (Array.isArray(value)) {
    for (const element of value) if (!isOrdinary(element, depth + 1)) return false;
    return true;
  }
  let hasContent = false;
  for (const key in value) {
    const member = (value as Readonly<Record<string, unknown>>)[key];
    if (member === undefined) continue;
    if (!isOrdinary(member, depth + 1)) return false;
    hasContent = true;
  }
  const isPlain = Reflect.getPrototypeOf(value) === Object.prototype;
  // The loop has also seen inherited properties, which JSON leaves out.
  return isPlain || (hasContent && Object.keys(value).length > 0);
}

/** An invalid Date from another realm converts itself to null. */
const isOrdinaryForm = (form: unknown, depth: number): boolean =>
  form !== null && isOrdinary(form, depth + 1);

function rejectChanges({ allowsUndefinedElements = false }: JsonChecks): Replacer {
  let isRoot = true;
  return function (key, value) {
    const isElement = Array.isArray(this);
    const mayBeMissing = !isRoot && (!isElement || (allowsUndefinedElements && value === undefined));
    const change = changeOf(this[key], value, mayBeMissing);
    if (change !== undefined) {
      const subject = isRoot ? 'the value' : isElement ? `element ${key}` : JSON.stringify(key);
      throw new TypeError(`${subject} is ${change}`);
    }
    isRoot = false;
    return value;
  };
}

/** Describes how JSON would change `given`, and the remedy. `value` is the result of its `toJSON` method. */
function changeOf(given: unknown, value: unknown, mayBeMissing: boolean): string | undefined {
  if (ArrayBuffer.isView(given))
    return 'binary data, which JSON cannot store; encode it as base64, or store only bytes with bytesSerializer and bytesDeserializer';
  if (typeof value === 'number' && !Number.isFinite(value))
    return `${value}, which JSON cannot store; use null or a string`;
  if (value === null && tagOf(given) === 'Date') return 'an invalid Date; use a valid one, or null';
  if (value === undefined) return mayBeMissing ? undefined : 'undefined, which has no JSON form; use null';
  if (typeof value === 'symbol' || (typeof value === 'function' && !mayBeMissing))
    return `a ${typeof value}, which has no JSON form; use null or a string`;
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined;
  const type = typeWithHiddenContent(value);
  if (type === undefined || stringifyExactly(value) !== '{}') return undefined;
  const remedy = REMEDIES.get(type) ?? 'copy its content to a plain object, or give it a toJSON method';
  return `${/^[AEIO]/i.test(type) ? 'an' : 'a'} ${type}, which JSON would store as {}; ${remedy}`;
}

/**
 * Unlike `instanceof`, the tag also identifies objects from another realm, such as a test runner's sandbox.
 */
const tagOf = (value: unknown): string => Object.prototype.toString.call(value).slice('[object '.length, -1);

/**
 * Returns a name for the object's class if the class keeps content that JSON.stringify cannot see: in
 * internal slots, getters or private fields.
 */
function typeWithHiddenContent(value: object): string | undefined {
  // Built-in classes keep their content in internal slots.
  const tag = tagOf(value);
  if (tag !== 'Object') return tag;
  // Walk the prototype chain, except for its last element, which is `Object.prototype`.
  for (
    let own = Reflect.getPrototypeOf(value);
    own && Reflect.getPrototypeOf(own);
    own = Reflect.getPrototypeOf(own)
  ) {
    const hasGetters = Object.values(Object.getOwnPropertyDescriptors(own)).some((each) => 'get' in each);
    // Reflection cannot list private fields, so look for them in the source text of the class.
    if (hasGetters || String(own.constructor).includes('this.#'))
      return `instance of ${value.constructor.name || 'a class'}`;
  }
  return undefined;
}
