// Writes packages/cli/dist/bundle, a `tidemark` command for `make test`, which starts it hundreds of times.
// Most of a start is spent on finding and compiling code, so everything behind `run-process.js` becomes one
// script with a V8 code cache (`cached-command.js`).
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable, Writable } from 'node:stream';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';

const BUILT = 'packages/cli/dist';
const BUNDLE = `${BUILT}/bundle`;
/** Native modules and modules that load files of their own. */
const EXTERNAL = ['@bokuweb/zstd-wasm', '@node-rs/crc32', 'classic-level', 'lz4-napi', 'snappy', 'yaml'];
/** Few tests need these, and they would make every start slower. */
const RARELY_USED = ['@aws-sdk/credential-provider-node', '@peculiar/x509', 'pg', 'reflect-metadata'];
/** The entry points of worker threads, with the package that has each one in its `imports`. */
const THREADS = {
  'batch-thread': '@tidemark/broker',
  'md5-thread': '@tidemark/object-store',
  'proto-thread': '@tidemark/console',
};
const COMMON = { bundle: true, platform: 'node', logLevel: 'warning' };

rmSync(BUNDLE, { recursive: true, force: true });
const { metafile } = await build({
  ...COMMON,
  entryPoints: [`${BUILT}/run-command-line.js`],
  outfile: `${BUNDLE}/command.cjs`,
  external: [...EXTERNAL, ...RARELY_USED],
  define: { 'import.meta.url': 'importMetaUrl' },
  supported: { 'dynamic-import': false },
  banner: { js: "(function (module, require, importMetaUrl) { 'use strict';" },
  footer: { js: '})' },
  minifyWhitespace: true,
  lineLimit: 200,
  metafile: true,
});
// `run-process.js` changes V8's flags. After that, V8 rejects the code cache of Node's own modules, so they
// are loaded first.
const imported = Object.values(metafile.outputs).flatMap(({ imports }) => imports.map(({ path }) => path));
const builtins = [...new Set(imported)].filter(isBuiltin);
await build({
  ...COMMON,
  entryPoints: [`${BUILT}/run-process.js`],
  outdir: BUNDLE,
  format: 'esm',
  external: ['./run-command-line.js'],
  banner: { js: `for (const name of ${JSON.stringify(builtins)}) process.getBuiltinModule(name);` },
});
copyFileSync(`${BUILT}/main.cjs`, `${BUNDLE}/main.cjs`);
copyFileSync(new URL('cached-command.js', import.meta.url), `${BUNDLE}/run-command-line.js`);
/** @type {Record<string, string>} */
const imports = {};
for (const [name, owner] of Object.entries(THREADS)) {
  // Resolving fails the build if the file is missing.
  const main = createRequire(import.meta.resolve(owner)).resolve(`#${name}`);
  writeFileSync(`${BUNDLE}/${name}.js`, `import '${pathToFileURL(main).href}';\n`);
  imports[`#${name}`] = `./${name}.js`;
}
writeFileSync(`${BUNDLE}/package.json`, JSON.stringify({ type: 'module', imports }));

// Run a server and some commands, so that the cache contains the code that most tests need.
const { runCommandLine, writeCache } = await import(`../../${BUNDLE}/run-command-line.js`);
const { Interruption } = await import(`../../${BUILT}/interruption.js`);
const folder = mkdtempSync(join(tmpdir(), 'tidemark-bundle-'));

/** @param {readonly string[]} args */
async function run(args) {
  const stdin = Readable.from(['record\n'], { objectMode: false });
  const stdout = new Writable({ write: (_chunk, _encoding, done) => done() });
  const io = { stdin, stdout, stderr: process.stderr, environment: {} };
  const code = await runCommandLine(args, io, new Interruption());
  if (code !== 0) throw new Error(`tidemark ${args.join(' ')} exited with ${code}`);
}

const settings = [
  'listeners=CLIENT://127.0.0.1:0,PEER://127.0.0.1:0,HTTP://127.0.0.1:0',
  `log.dirs=${folder}`,
  'logging.level=error',
  'group.initial.rebalance.delay.ms=0',
  'offsets.topic.num.partitions=1',
];
// The server announces its addresses on the stdout of the process.
const announced = new Promise((resolve) => {
  process.stdout.write = resolve;
});
const server = run(['server', ...settings.flatMap((setting) => ['--set', setting])]);
const { CLIENT } = JSON.parse(await announced).addresses;
for (const line of ['topic create a', 'produce a', 'consume a -g a -n 1'])
  await run([...line.split(' '), '--brokers', CLIENT]);
process.emit('SIGTERM', 'SIGTERM');
await server;
rmSync(folder, { recursive: true });
writeCache();
