// Module hooks that remove the types from `.ts` files. tsx also wraps every closure in a call that sets its
// name, which takes a quarter of the time of the tests on a simulated clock.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { transform, transformSync, version } from 'esbuild';

const OPTIONS = { loader: 'ts', target: 'es2023', sourcemap: 'inline', sourcesContent: false };
const CACHE = fileURLToPath(new URL('../../node_modules/.cache/tidemark-tests/', import.meta.url));
/** A mistake that tools/simulation/test/rule-mutants.test.ts plants into one file. */
const MUTANT = JSON.parse(process.env.TIDEMARK_SOURCE_MUTANT ?? 'null');
mkdirSync(CACHE, { recursive: true });

/** Returns the source of a file, the options for esbuild, and the path of the result in the cache. */
function locate(path) {
  const options = { ...OPTIONS, sourcefile: path };
  const source =
    path === MUTANT?.path
      ? readFileSync(path, 'utf8').replace(MUTANT.find, MUTANT.replace)
      : readFileSync(path);
  const hash = createHash('sha256')
    .update(JSON.stringify([version, options]))
    .update(source);
  return { source, options, cached: CACHE + hash.digest('hex') };
}

function store(cached, { code }) {
  // Other processes must not read a partly written file.
  const temporary = `${cached}.${process.pid}`;
  writeFileSync(temporary, code);
  renameSync(temporary, cached);
}

/**
 * Fills the cache for these absolute paths. Otherwise, all test processes would translate the same files at
 * the same time, and each would wait for one file after the other.
 */
export async function precompile(paths) {
  const missing = paths.map(locate).filter(({ cached }) => !existsSync(cached));
  await Promise.all(
    missing.map(async ({ source, options, cached }) => store(cached, await transform(source, options))),
  );
}

/** Works both in the thread of `register` and with `registerHooks`. */
export function load(url, context, nextLoad) {
  if (!url.startsWith('file:') || !url.endsWith('.ts')) return nextLoad(url, context);
  const { source, options, cached } = locate(fileURLToPath(url));
  if (!existsSync(cached)) store(cached, transformSync(source, options));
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
