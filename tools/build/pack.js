// Writes the published packages to dist/*.tgz. Workspace packages are bundled, other dependencies are not. Libraries are CommonJS modules
// with an ES module that re-exports them, so that `import` and `require` share one copy of every class. This also supports tools that
// cannot `require` an ES module, such as Jest. Run `make build` first, because the type declarations and the console's pages are taken from the build.
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { rollup } from 'rollup';
import { dts } from 'rollup-plugin-dts';
import { folderOf } from './layers.js';
import { published } from './published.js';

const root = new URL('../..', import.meta.url).pathname;
const destination = process.argv[2] ?? join(root, 'dist');
const { version, license, engines } = readJson(join(root, 'package.json'));

/** @param {string} file */
function readJson(file) {
  return JSON.parse(readFileSync(file, 'utf8'));
}

/** Bundles the entries. Returns the workspace packages in the bundle. */
async function bundle({ source, entries, kind }, folder) {
  const isCommand = kind === 'command';
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: Object.entries(entries).map(([out, entry]) => ({ out, in: `packages/${source}/${entry}` })),
    outdir: folder,
    bundle: true,
    platform: 'node',
    target: 'node20.19',
    conditions: ['@tidemark/source'],
    // Keep all dependencies outside the workspace external.
    plugins: [{ name: 'dependencies', setup: keepDependencies }],
    metafile: true,
    logLevel: 'warning',
    ...(isCommand
      ? // Each command loads only its own code.
        { format: 'esm', splitting: true, chunkNames: 'chunks/[name]-[hash]' }
      : {
          format: 'cjs',
          outExtension: { '.js': '.cjs' },
          define: { 'import.meta.url': 'importMetaUrl' },
          banner: { js: "const importMetaUrl = require('node:url').pathToFileURL(__filename).href;" },
        }),
  });
  return new Set(Object.keys(metafile.inputs).map((input) => /([^/]+)\/(?:src|dist)\//.exec(input)[1]));
}

function keepDependencies({ onResolve }) {
  onResolve({ filter: /^[^.]/ }, ({ path, kind }) =>
    kind === 'entry-point' || path === '#pages' || path.startsWith('@tidemark/')
      ? undefined
      : { path, external: true },
  );
}

/** Writes a single declaration file without references to the workspace. Returns whether it needs the types of Node.js. */
async function declarations(source, folder) {
  const workspace = {
    name: 'workspace',
    resolveId: (id) => {
      const name = /^@tidemark\/([^/]+)$/.exec(id)?.[1];
      return name === undefined ? null : join(root, `${folderOf(name)}/dist/index.d.ts`);
    },
  };
  const types = await rollup({
    input: join(root, `packages/${source}/dist/index.d.ts`),
    plugins: [workspace, dts()],
    onwarn: ({ code, message }) => {
      if (code !== 'UNRESOLVED_IMPORT') throw new Error(message);
    },
  });
  const { output } = await types.generate({ format: 'es' });
  const { code } = output[0];
  if (/from '@tidemark\//.test(code)) throw new Error(`the types of ${source} refer to the workspace`);
  const needsNode = /\bBuffer\b|\bNodeJS\b|from 'node:|from '@grpc/.test(code);
  writeFileSync(join(folder, 'index.d.cts'), needsNode ? `/// <reference types="node" />\n${code}` : code);
  writeFileSync(join(folder, 'index.d.mts'), "export * from './index.cjs';\n");
  return needsNode;
}

/** List all exports by name, because `export *` from CommonJS does not reliably find them. */
async function esModule(source, folder) {
  const built = await import(pathToFileURL(join(root, `packages/${source}/dist/index.js`)).href);
  const names = Object.keys(built).join(',\n  ');
  writeFileSync(join(folder, 'index.mjs'), `export {\n  ${names},\n} from './index.cjs';\n`);
}

const library = {
  main: './dist/index.cjs',
  types: './dist/index.d.cts',
  exports: {
    '.': {
      import: { types: './dist/index.d.mts', default: './dist/index.mjs' },
      require: { types: './dist/index.d.cts', default: './dist/index.cjs' },
    },
    './package.json': './package.json',
  },
};
const command = {
  type: 'module',
  bin: { tidemark: './dist/main.js' },
  exports: { './command': './dist/main.js', './package.json': './package.json' },
};

/** The dependencies of all bundled packages. Caret ranges let a project share one copy of each and get the latest fixes. */
function dependenciesOf(bundled, siblings = []) {
  const all = [...bundled].flatMap((name) =>
    Object.entries(readJson(join(root, `${folderOf(name)}/package.json`)).dependencies)
      .filter(([dependency]) => !dependency.startsWith('@tidemark/'))
      .map(([dependency, exact]) => [dependency, `^${exact}`]),
  );
  return Object.fromEntries(
    [...all, ...siblings.map((name) => [name, version])].sort(([a], [b]) => (a < b ? -1 : 1)),
  );
}

async function pack(name, described) {
  const { source, description, keywords, kind, siblings, imports } = described;
  const folder = join(destination, 'packages', name);
  const code = join(folder, 'dist');
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(code, { recursive: true });
  const bundled = await bundle(described, code);
  const dependencies = dependenciesOf(bundled, siblings);
  if (kind === 'library') {
    await esModule(source, code);
    if (await declarations(source, code)) dependencies['@types/node'] = '>=20';
  }
  const manifest = {
    name,
    version,
    description,
    keywords,
    license,
    engines,
    ...(kind === 'library' ? library : command),
    ...(imports && { imports }),
    files: ['dist'],
    dependencies,
    publishConfig: { access: 'public' },
  };
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
  const readme = ['README.npm.md', 'README.md'].map((file) => join(root, 'packages', source, file));
  copyFileSync(readme.find(existsSync), join(folder, 'README.md'));
  copyFileSync(join(root, 'LICENSE'), join(folder, 'LICENSE'));
  const packed = execFileSync('npm', ['pack', '--silent', '--pack-destination', destination], {
    cwd: folder,
  });
  process.stdout.write(`${join(destination, packed.toString().trim())}\n`);
}

for (const [name, described] of Object.entries(published)) await pack(name, described);
