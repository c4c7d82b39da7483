// Generates each package's tsconfig.json and the workspace part of its package.json from the layer table, and
// the root tsconfig.json. Copies the version of the root package.json to all packages. `--check` writes
// nothing and exits with 1 if a file is out of date.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { relative } from 'node:path/posix';
import { folderOf, layers } from './layers.js';

const check = process.argv.includes('--check');
const stale = [];
const { version } = JSON.parse(readFileSync('package.json', 'utf8'));

/** `bundle-console.js` compiles such a package. */
const BROWSER_OPTIONS = {
  lib: ['es2023', 'dom'],
  jsx: 'react-jsx',
  jsxImportSource: 'preact',
  module: 'preserve',
  emitDeclarationOnly: true,
};

/** @param {string} file @param {unknown} content */
function put(file, content) {
  const text = JSON.stringify(content, null, 2) + '\n';
  if (existsSync(file) && JSON.stringify(JSON.parse(readFileSync(file, 'utf8'))) === JSON.stringify(content))
    return;
  putText(file, text);
}

/** @param {string} file @param {string} text */
function putText(file, text) {
  if (existsSync(file) && readFileSync(file, 'utf8') === text) return;
  if (check) stale.push(file);
  else writeFileSync(file, text);
}

for (const [name, layer] of Object.entries(layers)) {
  const dir = folderOf(name);
  if (!existsSync(dir)) mkdirSync(`${dir}/src`, { recursive: true });
  const usesNode = layer.kind === 'edge' || layer.kind === 'dev';
  put(`${dir}/tsconfig.json`, {
    extends: relative(dir, 'tools/build/tsconfig.base.json'),
    compilerOptions: {
      rootDir: 'src',
      outDir: 'dist',
      tsBuildInfoFile: 'dist/.tsbuildinfo',
      ...(usesNode ? { types: ['node'] } : {}),
      ...(layer.kind === 'browser' ? BROWSER_OPTIONS : {}),
    },
    include: ['src'],
    references: layer.imports.map((target) => ({ path: relative(dir, folderOf(target)) })),
  });
  const packageFile = `${dir}/package.json`;
  const old = existsSync(packageFile) ? JSON.parse(readFileSync(packageFile, 'utf8')) : {};
  const external = Object.entries(old.dependencies ?? {}).filter(([key]) => !key.startsWith('@tidemark/'));
  put(packageFile, {
    name: `@tidemark/${name}`,
    version,
    private: true,
    license: 'Apache-2.0',
    type: 'module',
    ...(old.bin ? { bin: old.bin } : {}),
    ...(old.imports ? { imports: old.imports } : {}),
    exports: {
      ...old.exports,
      '.': { '@tidemark/source': './src/index.ts', types: './dist/index.d.ts', default: './dist/index.js' },
    },
    dependencies: Object.fromEntries(
      [...layer.imports.map((target) => [`@tidemark/${target}`, version]), ...external].sort(([a], [b]) =>
        a < b ? -1 : 1,
      ),
    ),
  });
}
const versionFile = 'packages/foundation/core/src/version.ts';
const versionSource = `// Written by tools/build/sync-layers.js from the root package.json.\n\n/** The version that \`tidemark --version\` prints and that clients see. */\nexport const VERSION = '${version}';\n`;
putText(versionFile, versionSource);
const pythonProject = 'clients/python/pyproject.toml';
putText(
  pythonProject,
  readFileSync(pythonProject, 'utf8').replace(/^version = .*/m, `version = "${version}"`),
);
const dockerfile = 'deploy/Dockerfile';
putText(dockerfile, readFileSync(dockerfile, 'utf8').replace(/^ARG VERSION=.*/m, `ARG VERSION=${version}`));
put('tsconfig.json', {
  files: [],
  references: Object.keys(layers).map((name) => ({ path: folderOf(name) })),
});
if (stale.length > 0) {
  process.stderr.write(
    `${stale.join(', ')}: out of date with tools/build/layers.js\nrun: node tools/build/sync-layers.js\n`,
  );
  process.exitCode = 1;
}
