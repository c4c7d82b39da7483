// Runs all tests in three processes, because each uses only one core: those on a simulated clock, those that run commands, and the others with
// real servers and time. The output of the first two follows when the last is done. The last lines name the slow and the failed tests, because
// a log may be cut, and have the sum: `N passed, N failed`.
//
//   node packages/tooling/run-tests.js PATTERN...
//   node packages/tooling/run-tests.js --fast       only the tests on a simulated clock, without the exhaustive ones, in two processes
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { build } from 'esbuild';

const SIMULATED =
  'packages/{core,record,filter,queue,raft,controller,replication,group,transaction,schedule,log,runtime,simulation}/test/**/*.test.ts';
/** Tests that try every crash point, interleaving or kind of damage, or many seeds. */
const EXHAUSTIVE = [
  'packages/controller/test/controller-properties.test.ts',
  'packages/log/test/{compaction-crash,damaged-files,interleavings,log-model,pairs,search-model}.test.ts',
  'packages/{queue,replication}/test/model.test.ts',
  'packages/record/test/fuzz.test.ts',
  'packages/runtime/test/quorum-crash.test.ts',
  'packages/simulation/test/{clients/client-load,cluster/production,conformance-mutants,crash-points,fault-points}.test.ts',
];
const STORAGE = 'packages/{log,runtime}/test/**/*.test.ts';
const COMMANDS = [
  'packages/cli/test/**/*.test.ts',
  'test/integration/{cli-*,dev-cluster,packages,queue-concepts,tasks}.test.ts',
];
const COUNTS = /^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$/gm;
const NAMED = /^(?:SLOW|FAILED) .*$/gm;

/** @param {readonly string[]} args @param {(text: string) => void} onText */
async function mocha(args, onText) {
  const child = spawn('node_modules/.bin/mocha', args, { stdio: ['ignore', 'pipe', 'pipe'] });
  let text = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8');
    stream.on('data', (/** @type {string} */ part) => {
      text += part;
      onText(part);
    });
  }
  const [code] = await once(child, 'close');
  const counts = [...text.matchAll(COUNTS)]
    .at(-1)
    ?.slice(1)
    .map((count) => Number(count ?? 0));
  return { code, text, counts };
}

/**
 * Joins the files of the `tidemark` command, which halves its start time. The tests start it hundreds of times. Native modules and those that load
 * files of their own stay outside.
 */
async function bundleCommand() {
  await build({
    entryPoints: ['packages/cli/dist/main.js'],
    outdir: 'packages/cli/dist/bundle',
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    external: ['@bokuweb/zstd-wasm', '@node-rs/crc32', 'level', 'lz4-napi', 'snappy', 'yaml'],
    // CommonJS modules in the bundle need it.
    banner: {
      js: "import { createRequire as requireFrom } from 'module'; const require = requireFrom(import.meta.url);",
    },
    logLevel: 'warning',
  });
  process.env['TIDEMARK_COMMAND'] = 'packages/cli/dist/bundle/main.js';
}

const write = (/** @type {string} */ text) => void process.stdout.write(text);
const silent = () => undefined;
const ignoring = (/** @type {readonly string[]} */ patterns) =>
  patterns.flatMap((each) => ['--ignore', each]);

function fastTests() {
  return Promise.all([
    mocha([...ignoring(EXHAUSTIVE), STORAGE], write),
    mocha([...ignoring([...EXHAUSTIVE, STORAGE]), SIMULATED], silent),
  ]);
}

async function allTests() {
  await bundleCommand();
  return Promise.all([
    mocha([...ignoring([SIMULATED, ...COMMANDS]), ...process.argv.slice(2)], write),
    mocha(COMMANDS, silent),
    mocha(['--timeout', '120000', SIMULATED], silent),
  ]);
}

const runs = await (process.argv[2] === '--fast' ? fastTests() : allTests());
for (const { text } of runs.slice(1)) write(text);
const [passed, failed, skipped] = [0, 1, 2].map((at) =>
  runs.reduce((sum, { counts }) => sum + (counts?.[at] ?? 0), 0),
);
write('\n');
for (const { text } of runs) for (const [line] of text.matchAll(NAMED)) write(`${line}\n`);
write(`${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}\n`);
process.exitCode = runs.every(({ code }) => code === 0) ? 0 : 1;
