// `make docs`: builds the site. `--base /tidemark/` is the path under which it will be served, and `--out` is
// its folder, which is replaced.
import { cpSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { build } from 'vitepress';
import { writeGoReference, writeStandaloneReferences } from './api-references.js';
import { ROOT, writePages } from './pages.js';

const { values } = parseArgs({
  options: { base: { type: 'string', default: '/' }, out: { type: 'string', default: `${ROOT}dist/site` } },
});
const base = `/${values.base}/`.replace(/\/+/g, '/');
const outDir = resolve(values.out);
const here = `${ROOT}tools/site`;

// The pages must be below this package, because they import Vue.
mkdirSync(`${here}/dist`, { recursive: true });
const scratch = mkdtempSync(`${here}/dist/build-`);
const pages = join(scratch, 'pages');
const references = join(scratch, 'references');

async function buildPages() {
  writePages(pages);
  await writeGoReference(pages);
  cpSync(`${ROOT}packages/management/console-ui/src/icon.svg`, `${pages}/public/icon.svg`);
  cpSync(`${here}/node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js`, `${pages}/public/mermaid.js`);
  // VitePress loads its configuration by itself, so that file gets its arguments from the environment.
  process.env.TIDEMARK_SITE = JSON.stringify({ base, outDir, srcDir: pages });
  await build(here);
}

const results = await Promise.allSettled([writeStandaloneReferences(references, base), buildPages()]);
try {
  for (const result of results) if (result.status === 'rejected') throw result.reason;
  cpSync(references, outDir, { recursive: true });
} finally {
  rmSync(scratch, { recursive: true });
}
console.log(`The site is in ${outDir}.`);
