// Module hooks that remove the types from `.ts` files. tsx also wraps every closure in a call that sets its
// name, which takes a quarter of the time of the tests on a simulated clock.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { transformSync, version } from 'esbuild';

const OPTIONS = { loader: 'ts', target: 'es2023', sourcemap: 'inline', sourcesContent: false };
const CACHE = fileURLToPath(new URL('../../node_modules/.cache/tidemark-tests/', import.meta.url));
mkdirSync(CACHE, { recursive: true });

/** Works both in the thread of `register` and with `registerHooks`. */
export function load(url, context, nextLoad) {
  if (!url.startsWith('file:') || !url.endsWith('.ts')) return nextLoad(url, context);
  const options = { ...OPTIONS, sourcefile: fileURLToPath(url) };
  const source = readFileSync(options.sourcefile);
  const cached =
    CACHE +
    createHash('sha256')
      .update(JSON.stringify([version, options]))
      .update(source)
      .digest('hex');
  if (!existsSync(cached)) {
    // Other processes must not read a partly written file.
    const temporary = `${cached}.${process.pid}`;
    writeFileSync(temporary, transformSync(source, options).code);
    renameSync(temporary, cached);
  }
  return { format: 'module', source: readFileSync(cached, 'utf8'), shortCircuit: true };
}

/**
 * Node's resolver asks the file system several times for every import. A relative import of a source file
 * needs none of that work.
 */
export function resolve(specifier, context, nextResolve) {
  if (!/^\.\.?\/.*\.ts$/.test(specifier) || !context.parentURL?.startsWith('file:'))
    return nextResolve(specifier, context);
  return { url: new URL(specifier, context.parentURL).href, format: 'module', shortCircuit: true };
}
