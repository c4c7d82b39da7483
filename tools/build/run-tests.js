// Runs test files from a queue in a few processes, and prints the output of each file when it is done. The last lines name the slow, skipped and
// failed tests, because a log may be cut, and have the sum: `N passed, N failed`.
//
//   node tools/build/run-tests.js [PATTERN...]              the tests without `@extended` in their title or in that of their suite
//   node tools/build/run-tests.js --extended [PATTERN...]   the other tests
//   node tools/build/run-tests.js --fast                    like the first form, with only the tests on a simulated clock
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { parseArgs, promisify } from 'node:util';
import { lookupFiles } from 'mocha/lib/cli/lookup-files.js';

/** These patterns are not in Mocha's configuration, because Mocha would add them to every `npx mocha FILE`. */
const ALL = ['{packages,packages/*,tools}/*/test/**/*.test.ts', 'test/integration/**/*.test.ts'];
const SIMULATED =
  '{packages/*,tools}/{core,config,codec,async,record,filter,queue,raft,controller,replication,group,transaction,schedule,log,quorum,replica,coordinators,delivery,node,simulation}/test/**/*.test.ts';
/**
 * The order of the queues. Long files come first, so that all processes end at about the same time. Files that run the same code are
 * neighbors, so that only one process has to optimize it.
 */
const FIRST = [
  'tools/simulation/test/**/*.test.ts',
  'packages/engine/{node,coordinators,delivery,replica,quorum}/test/**/*.test.ts',
  'packages/engine/log/test/**/*.test.ts',
  'test/integration/**/*.test.ts',
  'packages/{testing,server/kafka,server/broker}/test/**/*.test.ts',
];

const { mocha } = JSON.parse(readFileSync('package.json', 'utf8'));
const NODE_OPTIONS = mocha['node-option'].map((option) => `--${option}`);
const { values: flags, positionals } = parseArgs({
  options: { extended: { type: 'boolean' }, fast: { type: 'boolean' } },
  allowPositionals: true,
});
/** One filter and its inverse, so that each test is in exactly one tier. Only extended tests may be skipped. */
const TIER = { fgrep: '@extended', invert: !flags.extended, forbidPending: !flags.extended };
/** @typedef {readonly string[]} Kind The options of Node for a kind of tests. */
/** Most objects of a simulation are short-lived. A larger young generation halves the cost of garbage collection. */
const SIMULATED_TIME = ['--max-semi-space-size=64'];
/** With this condition, `@tidemark/cli/command` is the result of `bundle-command.js`. */
const REAL_TIME = ['--conditions=@tidemark/bundle'];
/** These tests wait for about half of the time, so two processes and one simulation fill two cores. */
const REAL_TIME_PROCESSES = 2;

/** The last line of the output for a file. */
const COUNTS = /^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$/;
const NAMED = /^(?:SLOW|SKIPPED|FAILED) /;

const totals = { passed: 0, failed: 0, skipped: 0 };
const named = [];
const write = (/** @type {readonly string[]} */ lines) => void process.stdout.write(`${lines.join('\n')}\n`);
const filesOf = (/** @type {readonly string[]} */ patterns) =>
  new Set(patterns.flatMap((pattern) => lookupFiles(pattern, ['ts'])));

/** @param {readonly string[]} patterns */
function inOrder(patterns) {
  const files = filesOf(patterns);
  return [...filesOf([...FIRST, ...patterns])].filter((file) => files.has(file));
}

/**
 * Runs files in one process until `next` has no more. If the process dies, its file fails and another process continues.
 * @param {Kind} kind
 * @param {() => string | undefined} next
 */
async function work(kind, next) {
  let file = next();
  if (file === undefined) return;
  const options = JSON.stringify({ ...TIER, timeout: mocha.timeout });
  const args = [...NODE_OPTIONS, ...kind, 'tools/build/test-worker.js', options];
  const worker = spawn(process.execPath, args);
  const closed = once(worker, 'close');
  const output = [];
  worker.stdin.on('error', (error) => output.push(String(error)));
  createInterface({ input: worker.stderr }).on('line', (line) => output.push(line));
  worker.stdin.write(`${file}\n`);
  for await (const line of createInterface({ input: worker.stdout })) {
    const counts = COUNTS.exec(line);
    if (counts === null) {
      if (line !== '') (NAMED.test(line) ? named : output).push(line);
      continue;
    }
    totals.passed += Number(counts[1]);
    totals.failed += Number(counts[2]);
    totals.skipped += Number(counts[3] ?? 0);
    const printed = output.splice(0);
    if (line !== '0 passed, 0 failed') write(['', file, ...printed]);
    file = next();
    if (file === undefined) worker.stdin.end();
    else worker.stdin.write(`${file}\n`);
  }
  const [code, signal] = await closed;
  write(output);
  if (code === 0 && file === undefined) return;
  totals.failed++;
  named.push(`FAILED ${file ?? 'after the last file'}: the test process exited with ${code ?? signal}`);
  await work(kind, next);
}

async function fastTests() {
  const files = inOrder([SIMULATED]);
  await Promise.all([work(SIMULATED_TIME, () => files.shift()), work(SIMULATED_TIME, () => files.pop())]);
}

/**
 * A process whose queue is empty makes room for one that helps with the other queue.
 * @param {readonly string[]} patterns
 */
async function allTests(patterns) {
  const files = inOrder(patterns);
  const onSimulatedTime = filesOf([SIMULATED]);
  const simulated = files.filter((file) => onSimulatedTime.has(file));
  const real = files.filter((file) => !onSimulatedTime.has(file));
  const bundled = promisify(execFile)(process.execPath, ['tools/build/bundle-command.js']);
  const workInRealTime = () => bundled.then(() => work(REAL_TIME, () => real.shift()));
  const inRealTime = Array.from({ length: REAL_TIME_PROCESSES }, workInRealTime);
  await Promise.all([
    ...inRealTime,
    work(SIMULATED_TIME, () => simulated.shift()).then(workInRealTime),
    Promise.race(inRealTime).then(() => work(SIMULATED_TIME, () => simulated.pop())),
  ]);
}

await (flags.fast ? fastTests() : allTests(positionals.length > 0 ? positionals : ALL));
const { passed, failed, skipped } = totals;
const byKind = ['SLOW', 'SKIPPED', 'FAILED'].flatMap((kind) => named.filter((line) => line.startsWith(kind)));
write([...byKind, `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`]);
process.exitCode = failed === 0 && passed > 0 ? 0 : 1;
