// The JSON encoder for records, and for the data, results and progress of jobs.

const REMEDIES: ReadonlyMap<string, string> = new Map([
  ['Error', 'use error.message'],
  ['Map', 'use Object.fromEntries(map)'],
  ['Promise', 'await it'],
  ['Response', 'use response.status or await response.json()'],
  ['Set', 'use [...set]'],
]);

/**
 * Works like `JSON.stringify`, but also throws a TypeError for a value without a JSON form, and for an object
 * at any depth whose content would be replaced by `{}`, such as a Map.
 */
export function checkedJson(value: unknown): string {
  const text = JSON.stringify(value) as string | undefined;
  if (text === undefined) throw new TypeError(`a ${typeof value} has no JSON form`);
  // A replacer makes JSON.stringify several times slower, so it runs only if the text has an empty object.
  if (text.includes('{}')) JSON.stringify(value, rejectEmptied);
  return text;
}

function rejectEmptied(key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  const type = typeWithHiddenContent(value);
  if (type === undefined || JSON.stringify(value) !== '{}') return value;
  const subject = key === '' ? 'the value' : JSON.stringify(key);
  const remedy = REMEDIES.get(type) ?? 'copy its content to a plain object, or give it a toJSON method';
  throw new TypeError(
    `${subject} is ${/^[AEIO]/i.test(type) ? 'an' : 'a'} ${type}, which JSON would store as {}; ${remedy}`,
  );
}

/**
 * Returns a name for the object's class if the class keeps content that JSON.stringify cannot see: in
 * internal slots, getters or private fields.
 */
function typeWithHiddenContent(value: object): string | undefined {
  // Built-in classes keep their content in internal slots. Unlike `instanceof`, their tag also identifies
  // objects from another realm, such as the sandbox of a test runner.
  const tag = Object.prototype.toString.call(value).slice('[object '.length, -1);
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
