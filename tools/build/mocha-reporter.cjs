// Mocha's spec reporter with more lines at the end: `SLOW title: N of N s` for each test that used more than
// half of its timeout and would fail on a slower machine, `SKIPPED title: reason` (see test/requirements.ts),
// `FAILED title: error`, and `N passed, N failed[, N skipped]`.
const { reporters } = require('mocha');

/** Longest line for a failed test, in characters. */
const LINE = 400;

const seconds = (ms) => (ms / 1_000).toFixed(1);

module.exports = class SpecWithCounts extends reporters.Spec {
  #slow = [];
  #skipped = new Set();

  constructor(runner, options) {
    super(runner, options);
    runner.on('pass', (test) => {
      if (test.timeout() > 0 && test.duration > test.timeout() / 2) this.#slow.push(test);
    });
    runner.on('pending', (test) => {
      this.#skipped.add(test.ctx.skipReason ?? `${test.fullTitle()}: no reason given`);
    });
  }

  epilogue() {
    super.epilogue();
    const { passes, failures, pending } = this.stats;
    for (const test of this.#slow) {
      process.stdout.write(
        `SLOW ${test.fullTitle()}: ${seconds(test.duration)} of ${seconds(test.timeout())} s\n`,
      );
    }
    for (const reason of this.#skipped) process.stdout.write(`SKIPPED ${reason}\n`);
    for (const test of this.failures) {
      process.stdout.write(
        `FAILED ${`${test.fullTitle()}: ${test.err?.message}`.replaceAll(/\s+/g, ' ').slice(0, LINE)}\n`,
      );
    }
    const skipped = pending > 0 ? `, ${pending} skipped` : '';
    process.stdout.write(`${passes} passed, ${failures} failed${skipped}\n`);
  }
};
