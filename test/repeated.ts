/**
 * Defines a randomized test in both tiers: `make test` does a fifth of the runs, and the extended tier does
 * all runs.
 * @param test Receives the number of runs, such as the number of seeds or the `numRuns` of fast-check.
 */
export function itRepeatedly(title: string, runs: number, test: (runs: number) => unknown): void {
  it(title, () => test(Math.ceil(runs / 5)));
  it(`${title} (${runs} runs) @extended`, () => test(runs));
}
