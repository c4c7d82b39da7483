// Compiles the pages of the console into packages/management/console/dist/pages.js. As a module, they need no
// step of their own in the npm package or the image.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';

const SOURCE = 'packages/management/console-ui/src';

const { metafile, outputFiles } = await build({
  entryPoints: ['index.html', 'icon.svg', 'main.tsx', 'styles/main.css'].map((file) => `${SOURCE}/${file}`),
  entryNames: '[name]',
  loader: { '.html': 'copy', '.svg': 'copy' },
  outdir: 'pages',
  write: false,
  metafile: true,
  bundle: true,
  minify: true,
  format: 'esm',
  target: 'es2023',
  // The pages may import only types from the server.
  external: ['@tidemark/*'],
  logLevel: 'warning',
});
const libraries = Object.keys(metafile.inputs).flatMap(
  (path) => /.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? [],
);
const licenses = [...new Set(libraries)]
  .map(
    (folder) => `The console contains ${basename(folder)}:\n\n${readFileSync(`${folder}/LICENSE`, 'utf8')}`,
  )
  .join('\n\n');
const files = [...outputFiles, { path: 'licenses.txt', contents: licenses }].map(({ path, contents }) => [
  basename(path),
  gzipSync(contents, { level: 9 }).toString('base64'),
]);
mkdirSync('packages/management/console/dist', { recursive: true });
writeFileSync(
  'packages/management/console/dist/pages.js',
  // Bundlers keep such a comment, so the licenses stay readable in every copy.
  `/*! ${licenses} */\nexport const pages = ${JSON.stringify(Object.fromEntries(files))};\n`,
);
