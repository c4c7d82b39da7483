// Runs the tests in parts, each in a Mocha process, and prints the output of a part when it is done. The last lines name the slow and the failed
// tests, because a log may be cut, and have the sum: `N passed, N failed`.
//
//   node tools/build/run-tests.js PATTERN...
//   node tools/build/run-tests.js --fast       only the tests on a simulated clock, without the exhaustive ones
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { build } from 'esbuild';

const SIMULATED =
  '{packages,tools}/{core,config,codec,async,record,filter,queue,raft,controller,replication,group,transaction,schedule,log,quorum,replica,coordinators,node,simulation}/test/**/*.test.ts';
/** Tests that try every crash point, interleaving or kind of damage, or many seeds. */
const EXHAUSTIVE = [
  'packages/controller/test/controller-properties.test.ts',
  'packages/log/test/{compaction-crash,damaged-files,interleavings,log-model,pairs,search-model}.test.ts',
  'packages/{queue,replication}/test/model.test.ts',
  'packages/record/test/fuzz.test.ts',
  'packages/quorum/test/quorum-crash.test.ts',
  'tools/simulation/test/{clients/client-load,cluster/production,conformance-mutants,crash-points,fault-points}.test.ts',
];
const STORAGE = 'packages/{log,quorum,replica,coordinators,node}/test/**/*.test.ts';
/** The longest part comes first, so that the processes end at about the same time. A file belongs to the first part that matches it. */
const SIMULATED_PARTS = [
  'tools/simulation/test/cluster/**/*.test.ts',
  'packages/log/test/**/*.test.ts',
  '{packages,tools}/{quorum,replica,coordinators,node,simulation}/test/**/*.test.ts',
  'packages/{controller,replication}/test/**/*.test.ts',
  SIMULATED,
];
/** The same for tests in real time. The files that no part matches are the last part. */
const REAL_TIME_PARTS = [
  'test/integration/{cli-*,dev-cluster,packages,queue-concepts,tasks}.test.ts',
  'test/integration/cluster-*.test.ts',
  'test/integration/**/*.test.ts',
  'packages/broker/test/**/*.test.ts',
  'packages/kafka/test/**/*.test.ts',
];
/** Most objects of a simulation are short-lived. A larger young generation halves the cost of garbage collection. */
const SIMULATED_OPTIONS = ['--node-option=max-semi-space-size=64', '--timeout', '120000'];
const COUNTS = /^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$/gm;
const NAMED = /^(?:SLOW|FAILED) .*$/gm;

const write = (/** @type {string} */ text) => void process.stdout.write(text);

/** @param {readonly string[]} args */
async function mocha(args) {
  const child = spawn('node_modules/.bin/mocha', args, { stdio: ['ignore', 'pipe', 'pipe'] });
  let text = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8');
    stream.on('data', (/** @type {string} */ part) => {
      text += part;
    });
  }
  const [code] = await once(child, 'close');
  write(text);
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

const ignoring = (/** @type {readonly string[]} */ patterns) =>
  patterns.flatMap((each) => ['--ignore', each]);

function fastTests() {
  return Promise.all([
    mocha([...SIMULATED_OPTIONS, ...ignoring(EXHAUSTIVE), STORAGE]),
    mocha([...SIMULATED_OPTIONS, ...ignoring([...EXHAUSTIVE, STORAGE]), SIMULATED]),
  ]);
}

/**
 * Tests in real time wait for about half of the time, so two of them and one simulation fill two cores. With more processes their timeouts
 * would expire.
 */
async function allTests() {
  await bundleCommand();
  const simulated = SIMULATED_PARTS.map((part, at) => [
    ...SIMULATED_OPTIONS,
    ...ignoring(SIMULATED_PARTS.slice(0, at)),
    part,
  ]);
  const realTime = [
    ...REAL_TIME_PARTS.map((part, at) => [...ignoring(REAL_TIME_PARTS.slice(0, at)), part]),
    [...ignoring([SIMULATED, ...REAL_TIME_PARTS]), ...process.argv.slice(2)],
  ];
  const work = async (/** @type {string[][][]} */ ...queues) => {
    const runs = [];
    for (const queue of queues) while (queue.length > 0) runs.push(await mocha(queue.shift()));
    return runs;
  };
  const runs = await Promise.all([work(realTime, simulated), work(realTime), work(simulated, realTime)]);
  return runs.flat();
}

const runs = await (process.argv[2] === '--fast' ? fastTests() : allTests());
const [passed, failed, skipped] = [0, 1, 2].map((at) =>
  runs.reduce((sum, { counts }) => sum + (counts?.[at] ?? 0), 0),
);
write('\n');
for (const { text } of runs) for (const [line] of text.matchAll(NAMED)) write(`${line}\n`);
write(`${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}\n`);
process.exitCode = runs.every(({ code }) => code === 0) ? 0 : 1;
