// Writes the published packages to dist/*.tgz. Workspace packages are bundled, other dependencies are not. A
// library is one CommonJS module. Its entry points only re-export it, so that all of them share one copy of
// every class, with `import` and with `require`. This also supports tools that cannot `require` an ES module,
// such as Jest. Run `make build` first, because the type declarations and the console's pages are taken from
// the build.
//
// Usage: node tools/build/pack.js [FOLDER [PACKAGE...]]
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build, transformSync } from 'esbuild';
import { rollup } from 'rollup';
import { dts } from 'rollup-plugin-dts';
import { exportedNames } from './exported-names.js';
import { folderOf } from './layers.js';
import { published } from './published.js';

const root = new URL('../..', import.meta.url).pathname;
const [destination = join(root, 'dist'), ...selected] = process.argv.slice(2);
const { version, license, engines } = readJson(join(root, 'package.json'));

/**
 * In an application that is bundled as an ES module, the library has no `__filename`. It is part of the main
 * script.
 */
const IMPORT_META_URL = `const importMetaUrl = require('node:url').pathToFileURL(
  typeof __filename === 'string' ? __filename : (process.argv[1] ?? process.execPath)).href;`;

/** @param {string} file */
function readJson(file) {
  return JSON.parse(readFileSync(file, 'utf8'));
}

/** The code of a module that exports everything from these files. */
const exportAll = (files) => files.map((file) => `export * from ${JSON.stringify(file)};\n`).join('');

/** Bundles the entries. Returns the workspace packages in the bundle. */
async function bundle({ source, exports = {}, entries = {}, kind, siblings = [] }, folder) {
  const isCommand = kind === 'command';
  const pathOf = (entry) => join(root, folderOf(source), entry);
  const library = join(folder, 'library.js');
  writeFileSync(library, exportAll(Object.values(exports).map(pathOf)));
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: [
      ...Object.entries(entries).map(([out, entry]) => ({ out, in: pathOf(entry) })),
      ...(isCommand ? [] : [{ out: 'library', in: library }]),
    ],
    outdir: folder,
    bundle: true,
    platform: 'node',
    target: 'node20.19',
    conditions: ['@tidemark/source'],
    // Keep all dependencies outside the workspace external.
    plugins: [
      ...(isCommand ? [] : [{ name: 'checksums', setup: makeChecksumsOptional }]),
      { name: 'dependencies', setup: (plugin) => keepDependencies(plugin, siblings) },
    ],
    metafile: true,
    logLevel: 'warning',
    ...(isCommand
      ? // Each command loads only its own code.
        {
          format: 'esm',
          outExtension: { '.js': '.mjs' },
          splitting: true,
          chunkNames: 'chunks/[name]-[hash]',
        }
      : {
          format: 'cjs',
          outExtension: { '.js': '.cjs' },
          define: { 'import.meta.url': 'importMetaUrl' },
          banner: { js: IMPORT_META_URL },
        }),
  });
  rmSync(library);
  const inputs = Object.keys(metafile.inputs).filter(
    (input) => join(root, input) !== library && !input.startsWith('optional:'),
  );
  return new Set(inputs.map((input) => /([^/]+)\/(?:src|dist)\//.exec(input)[1]));
}

/**
 * Bundlers fail on native code, so a library loads it in a way that they do not follow. `crc32c.ts` works
 * without it.
 */
function makeChecksumsOptional({ onResolve, onLoad }) {
  onResolve({ filter: /^@node-rs\/crc32$/ }, ({ path }) => ({ path, namespace: 'optional' }));
  onLoad({ filter: /./, namespace: 'optional' }, ({ path }) => ({
    contents: `import { createRequire } from 'node:module';
      export let crc32c;
      try {
        ({ crc32c } = createRequire(import.meta.url)('${path}'));
      } catch {}`,
  }));
}

/** A sibling stays external too, so that an application has one copy of its classes. */
function keepDependencies({ onResolve }, siblings) {
  const isBundled = (path) =>
    path === '#pages' || (path.startsWith('@tidemark/') && !isOfSibling(path, siblings));
  onResolve({ filter: /^[^./]/ }, ({ path, kind }) =>
    kind === 'entry-point' || isBundled(path) ? undefined : { path, external: true },
  );
}

const isOfSibling = (path, siblings) => siblings.some((name) => `${path}/`.startsWith(`${name}/`));

/**
 * Writes a single declaration file without references to the workspace. Returns whether it needs the types of
 * Node.js.
 */
async function declarations({ source, exports, siblings = [] }, folder) {
  const built = (entry) => join(root, folderOf(source), entry.replace(/^src(.*)\.ts$/, 'dist$1.d.ts'));
  const input = join(folder, 'library.d.ts');
  writeFileSync(input, exportAll(Object.values(exports).map(built)));
  const workspace = {
    name: 'workspace',
    resolveId: (id) => {
      if (isOfSibling(id, siblings)) return false;
      const name = /^@tidemark\/([^/]+)$/.exec(id)?.[1];
      return name === undefined ? null : join(root, `${folderOf(name)}/dist/index.d.ts`);
    },
  };
  const types = await rollup({
    input,
    plugins: [workspace, dts()],
    onwarn: ({ code, message }) => {
      if (code !== 'UNRESOLVED_IMPORT') throw new Error(message);
    },
  });
  rmSync(input);
  const { output } = await types.generate({ format: 'es' });
  const { code } = output[0];
  const imported = [...code.matchAll(/from '(@tidemark\/[^']+)'/g)].map(([, path]) => path);
  if (!imported.every((path) => isOfSibling(path, siblings)))
    throw new Error(`the types of ${source} refer to the workspace`);
  const needsNode = /\bBuffer\b|\bNodeJS\b|from 'node:|from '@grpc/.test(code);
  writeFileSync(join(folder, 'library.d.cts'), needsNode ? `/// <reference types="node" />\n${code}` : code);
  return needsNode;
}

/** Lists all exports by name, because `export *` from CommonJS does not reliably find them. */
function writeEntryPoints({ source, exports }, folder) {
  for (const [name, entry] of Object.entries(exports)) {
    const { values, types } = exportedNames(join(root, folderOf(source), entry));
    const reexport = (names) => `export {\n  ${names.join(',\n  ')},\n} from './library.cjs';\n`;
    const assignments = values.map((value) => `exports.${value} = library.${value};\n`).join('');
    const declared = reexport([...values, ...types.map((type) => `type ${type}`)]);
    writeFileSync(join(folder, `${name}.cjs`), `const library = require('./library.cjs');\n${assignments}`);
    writeFileSync(join(folder, `${name}.mjs`), reexport(values));
    writeFileSync(join(folder, `${name}.d.cts`), declared);
    writeFileSync(join(folder, `${name}.d.mts`), declared);
  }
}

function libraryFields({ exports }) {
  const names = Object.keys(exports);
  const conditions = (name) => ({
    import: { types: `./dist/${name}.d.mts`, default: `./dist/${name}.mjs` },
    require: { types: `./dist/${name}.d.cts`, default: `./dist/${name}.cjs` },
  });
  return {
    main: './dist/index.cjs',
    types: './dist/index.d.cts',
    // TypeScript ignores `exports` with `"moduleResolution": "node"`.
    typesVersions: { '*': Object.fromEntries(names.map((name) => [name, [`./dist/${name}.d.cts`]])) },
    exports: {
      ...Object.fromEntries(names.map((name) => [name === 'index' ? '.' : `./${name}`, conditions(name)])),
      './package.json': './package.json',
    },
  };
}

/** Writes `main.js`, the only CommonJS module of the command. Its header gives the reason. */
function writeMain({ source }, folder) {
  const { code } = transformSync(readFileSync(join(root, folderOf(source), 'src/main.cts')), {
    loader: 'ts',
  });
  writeFileSync(join(folder, 'main.js'), code.replace('run-process.ts', 'run-process.mjs'), { mode: 0o755 });
}

const command = {
  type: 'commonjs',
  bin: { tidemark: './dist/main.js' },
  exports: { './command': './dist/main.js', './package.json': './package.json' },
};

/**
 * The dependencies of all bundled packages. Caret ranges let a project share one copy of each and get the
 * latest fixes.
 */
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
    writeEntryPoints(described, code);
    if (await declarations(described, code)) dependencies['@types/node'] = '>=20';
  } else writeMain(described, code);
  const manifest = {
    name,
    version,
    description,
    keywords,
    license,
    engines,
    ...(kind === 'library' ? libraryFields(described) : command),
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

for (const name of selected.length > 0 ? selected : Object.keys(published)) await pack(name, published[name]);
