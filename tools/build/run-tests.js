// Runs test files from a queue in a few processes, and prints the output of each file when it is done. The
// last lines name the slow, skipped and failed tests, because a log may be cut, and have the sum:
// `N passed, N failed`.
//
//   node tools/build/run-tests.js [PATTERN...]              the tests without `@extended` in their title or in that of their suite
//   node tools/build/run-tests.js --extended [PATTERN...]   the other tests
//   node tools/build/run-tests.js --fast                    like the first form, with only the tests on a simulated clock
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { lookupFiles } from 'mocha/lib/cli/lookup-files.js';
import { isExtendedFile } from './extended-files.js';
import { runInTestProcess } from './test-process.js';
import { precompile } from './typescript-hooks.js';

/**
 * These patterns are not in Mocha's configuration, because Mocha would add them to every `npx mocha FILE`.
 */
const ALL = ['{packages,packages/*,tools}/*/test/**/*.test.ts', 'test/integration/**/*.test.ts'];
/** The sources that nearly every test process loads. */
const SOURCES =
  '{packages/{client,{foundation,state-machines,engine,server}/*},tools/simulation}/src/**/*.ts';
/** The packages that have no test in real time. */
const SIMULATED =
  '{packages/*,tools}/{core,config,codec,async,record,filter,queue,raft,controller,replication,group,transaction,schedule,log,quorum,replica,tiering,coordinators,delivery,backup,node,gateway,simulation}/test/**/*.test.ts';
/**
 * The order of the queues. Long files come first, so that all processes end at about the same time. Files
 * that run the same code are neighbors, so that only one process has to optimize it.
 */
const FIRST = [
  'test/integration/memory/prices.test.ts',
  'tools/simulation/test/**/*.test.ts',
  'packages/server/gateway/test/**/*.test.ts',
  'packages/engine/{backup,delivery,coordinators,node,tiering,replica,quorum}/test/**/*.test.ts',
  'packages/engine/log/test/**/*.test.ts',
  'test/integration/**/*.test.ts',
  'packages/{testing,server/kafka,server/broker}/test/**/*.test.ts',
];

const { mocha } = JSON.parse(readFileSync('package.json', 'utf8'));
const { values: flags, positionals } = parseArgs({
  options: { extended: { type: 'boolean' }, fast: { type: 'boolean' } },
  allowPositionals: true,
});
/**
 * One filter and its inverse, so that each test is in exactly one tier. Only extended tests may be skipped.
 */
const TIER = { fgrep: '@extended', invert: !flags.extended, forbidPending: !flags.extended };
const NODE_OPTIONS = [
  ...mocha['node-option'].map((option) => `--${option}`),
  // With this condition, `@tidemark/cli/command` is the result of `bundle-command.js`.
  '--conditions=@tidemark/bundle',
  // Most objects of a test are short-lived, so a larger heap avoids most of the cost of garbage collection.
  '--min-semi-space-size=64',
  '--max-semi-space-size=64',
  '--initial-old-space-size=512',
  '--no-flush-bytecode',
  // Short tests do not repay the time that the optimizing compiler spends on inlining.
  ...(flags.extended ? [] : ['--no-turbo-inlining']),
];
/** These tests wait for about half of the time, so two processes and one simulation fill two cores. */
const REAL_TIME_PROCESSES = 2;

/** Time that a test process gets beyond the timeout of a test, and for exiting after its last file. */
const GRACE_MS = 60_000;

const NAMED = /^(?:SLOW|SKIPPED|FAILED) /;

const totals = { passed: 0, failed: 0, skipped: 0 };
const named = [];
const write = (/** @type {readonly string[]} */ lines) => void process.stdout.write(`${lines.join('\n')}\n`);
const filesOf = (/** @type {readonly string[]} */ patterns) =>
  new Set(patterns.flatMap((pattern) => lookupFiles(pattern, ['ts'])));

const inSimulatedPackages = filesOf([SIMULATED]);
const isSimulated = (/** @type {string} */ file) =>
  inSimulatedPackages.has(file) || readFileSync(file, 'utf8').includes("'@tidemark/simulation/fixtures'");

/** @param {readonly string[]} patterns */
function inOrder(patterns) {
  const files = filesOf(patterns);
  return [...filesOf([...FIRST, ...patterns])].filter(
    (file) => files.has(file) && (flags.extended || !isExtendedFile(file)),
  );
}

/**
 * Runs files until `next` returns undefined, and prints their results.
 * @param {() => string | undefined} next
 */
async function work(next) {
  const options = {
    nodeOptions: NODE_OPTIONS,
    mocha: { ...TIER, timeout: mocha.timeout },
    graceMs: GRACE_MS,
  };
  for await (const { file, lines, passed, failed, skipped } of runInTestProcess(next, options)) {
    totals.passed += passed;
    totals.failed += failed;
    totals.skipped += skipped;
    named.push(...lines.filter((line) => NAMED.test(line)));
    if (passed + failed + skipped > 0) write(['', file, ...lines.filter((line) => !NAMED.test(line))]);
  }
}

async function fastTests() {
  const files = inOrder(ALL).filter(isSimulated);
  await Promise.all([work(() => files.shift()), work(() => files.pop())]);
}

/**
 * A process whose queue is empty takes files from the end of the other queue, where the short files are.
 * @param {readonly string[]} patterns
 */
async function allTests(patterns) {
  const files = inOrder(patterns);
  const simulated = files.filter(isSimulated);
  const real = files.filter((file) => !isSimulated(file));
  const bundled = promisify(execFile)(process.execPath, ['tools/build/bundle-command.js'], {
    timeout: mocha.timeout,
    killSignal: 'SIGKILL',
  });
  await precompile([...filesOf([SOURCES]), ...files].map((file) => resolve(file)));
  const workInRealTime = () => bundled.then(() => work(() => real.shift() ?? simulated.pop()));
  await Promise.all([
    ...Array.from({ length: REAL_TIME_PROCESSES }, workInRealTime),
    work(() => simulated.shift() ?? (bundled.child.exitCode === 0 ? real.pop() : undefined)),
  ]);
}

await (flags.fast ? fastTests() : allTests(positionals.length > 0 ? positionals : ALL));
const { passed, failed, skipped } = totals;
const byKind = ['SLOW', 'SKIPPED', 'FAILED'].flatMap((kind) => named.filter((line) => line.startsWith(kind)));
write([...byKind, `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`]);
process.exitCode = failed === 0 && passed > 0 ? 0 : 1;
