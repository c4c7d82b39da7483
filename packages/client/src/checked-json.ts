// The JSON encoder for records, and for the data, results and progress of jobs.

/**
 * Works like `JSON.stringify`, but also throws a TypeError for a value without a JSON form, and for an object at any
 * depth whose content would be replaced by `{}`, such as a Map.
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
  // Built-in classes keep their content in internal slots. Unlike `instanceof`, their tag also identifies objects from
  // another realm, such as the sandbox of a test runner.
  const type = Object.prototype.toString.call(value).slice('[object '.length, -1);
  if (type === 'Object' || JSON.stringify(value) !== '{}') return value;
  const subject = key === '' ? 'the value' : JSON.stringify(key);
  const remedy = type === 'Promise' ? 'await it' : 'convert it to an array or a plain object';
  throw new TypeError(
    `${subject} is ${/^[AEIO]/.test(type) ? 'an' : 'a'} ${type}, which JSON would store as {}; ${remedy}`,
  );
}
