// Mocha's spec reporter with more lines at the end: `SLOW title: N of N s` for each test that used more than
// half of its timeout and would fail on a slower machine, `SKIPPED title: reason` (see test/requirements.ts),
// `FAILED title: error`, and `N passed, N failed[, N skipped]`.
const { reporters } = require('mocha');

/** The line for a failed test has at most this many characters from each end of its message. */
const END = 400;

/** Keeps both ends, because chai puts the compared values after the test's own message. */
const shortened = (text) => (text.length <= 2 * END ? text : `${text.slice(0, END)} ... ${text.slice(-END)}`);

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
        `FAILED ${shortened(`${test.fullTitle()}: ${test.err?.message}`.replaceAll(/\s+/g, ' '))}\n`,
      );
    }
    const skipped = pending > 0 ? `, ${pending} skipped` : '';
    process.stdout.write(`${passes} passed, ${failures} failed${skipped}\n`);
  }
};
