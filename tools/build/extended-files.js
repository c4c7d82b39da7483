import { readFileSync } from 'node:fs';

/**
 * Returns whether every top-level suite of a test file is tagged `@extended`. `make test` does not load such
 * a file, which saves the time for its imports. A wrong guess cannot lose a test, because the extended tier
 * runs all tests of such a file, with or without the tag.
 * @param {string} file
 */
export function isExtendedFile(file) {
  const statements = readFileSync(file, 'utf8').match(/^(?:for |if |await |[\w.]+\().*/gm);
  return statements?.every((line) => /^describe\('[^']*@extended/.test(line)) ?? false;
}
