// Runs the test files that `test-process.js` names on stdin, one after another, so that modules are loaded
// and optimized once for all files. The argument is JSON with options for Mocha.
//
// A process in a synchronous loop cannot answer questions, so this process reports its status to the runner
// before each step.
import { writeSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setInterval } from 'node:timers';
import Mocha from 'mocha';
import { isExtendedFile } from './extended-files.js';
import reporter from './mocha-reporter.cjs';
import { childPids, describeOpenHandles } from './open-handles.js';

const STATUS_DESCRIPTOR = 3;
const STATUS_INTERVAL_MS = 1_000;

const options = JSON.parse(process.argv[2]);
let current = { step: 0, file: '', activity: 'while starting', timeoutMs: options.timeout };

/** @returns {import('./test-process.js').Status} */
const status = () => ({ ...current, handles: describeOpenHandles(current.file), children: childPids() });
const report = () => void writeSync(STATUS_DESCRIPTOR, `${JSON.stringify(status())}\n`);

function beginStep(activity, timeoutMs, file = current.file) {
  current = { step: current.step + 1, file, activity, timeoutMs };
  report();
}

// Mocha emits no event when a running test changes its timeout, so the two methods that start a test or hook
// and set its timeout are wrapped.
const run = Reflect.get(Mocha.Runnable.prototype, 'run');
Mocha.Runnable.prototype.run = function (done) {
  const timeout = this.timeout.bind(this);
  // A timeout of 0 turns off Mocha's timer, but must not allow a test to hang the run.
  const begin = () => beginStep(`in '${this.fullTitle()}'`, timeout() || options.timeout);
  this.timeout = (...args) => {
    const result = timeout(...args);
    if (args.length > 0) begin();
    return result;
  };
  begin();
  run.call(this, (error) => {
    delete this.timeout;
    done(error);
  });
};

/** @param {string} file */
async function runFile(file) {
  beginStep('while loading the file', options.timeout, file);
  const mocha = new Mocha({
    reporter,
    forbidOnly: true,
    ...options,
    ...(isExtendedFile(file) && { fgrep: undefined }),
  });
  await mocha.addFile(file).lazyLoadFiles(true).loadFilesAsync();
  if (mocha.suite.total() === 0) throw new Error(`${file} has no tests`);
  let timedOut;
  const stats = await new Promise((resolve) => {
    const runner = mocha.run(() => resolve(runner.stats));
    runner.on('fail', (_test, error) => {
      if (error.code !== 'ERR_MOCHA_TIMEOUT') return;
      timedOut ??= status();
      // The code of the test is still running and would disturb later tests. Only the `after` hooks run
      // before the runner ends this process.
      runner.abort();
    });
  });
  mocha.dispose();
  report();
  process.stdout.write(`END OF FILE ${JSON.stringify({ ...stats, timedOut })}\n`);
}

await import('./mocha-hooks.ts');
setInterval(report, STATUS_INTERVAL_MS).unref();
process.on('exit', report);

for await (const file of createInterface({ input: process.stdin })) {
  // If a test waits for something that cannot happen any more, stdin must not keep the process running.
  process.stdin.unref();
  await runFile(file);
  process.stdin.ref();
}
beginStep('after its last file', 0);
