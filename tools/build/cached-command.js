// Takes the place of `run-command-line.js` in the bundle of `bundle-command.js`. If the code cache does not
// fit the version or the flags of V8, the script is compiled as usual.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { Script } from 'node:vm';

const filename = fileURLToPath(new URL('command.cjs', import.meta.url));
const cache = `${filename}.cache`;
const source = readFileSync(filename, 'utf8');
const script = new Script(source, {
  filename,
  cachedData: existsSync(cache) ? readFileSync(cache) : undefined,
});
const loaded = { exports: {} };
script.runInThisContext()(loaded, createRequire(filename), import.meta.url);

export const { runCommandLine } = loaded.exports;

/** The cache contains the functions that have run so far. */
export function writeCache() {
  writeFileSync(cache, script.createCachedData());
}
