// Runs the test files that `run-tests.js` names on stdin, one after another, so that modules are loaded and optimized once for all of them.
// The argument is JSON with options for Mocha.
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers';
import Mocha from 'mocha';
import reporter from './mocha-reporter.cjs';

await import('./mocha-hooks.ts');

for await (const file of createInterface({ input: process.stdin })) {
  const mocha = new Mocha({ reporter, forbidOnly: true, ...JSON.parse(process.argv[2]) });
  await mocha.addFile(file).lazyLoadFiles(true).loadFilesAsync();
  if (mocha.suite.total() === 0) throw new Error(`${file} has no tests`);
  // If a test waits for something that cannot happen any more, stdin must not keep the process running.
  process.stdin.unref();
  await new Promise((resolve) => mocha.run(resolve));
  process.stdin.ref();
  mocha.dispose();
}

// A test that fails before it closes its clients must not keep the run from printing its result.
setTimeout(() => {
  const open = new Set(process.getActiveResourcesInfo());
  process.stderr.write(`The tests have left resources open: ${[...open].join(', ')}\n`, () => process.exit());
}, 30_000).unref();
