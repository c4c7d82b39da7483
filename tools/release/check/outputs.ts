// Extracts the key figures from the output of a command that has exited with 0. That code alone is not
// enough, because skipped tests and suites also exit with 0. Each function throws unless the output proves a
// pass.

/** Reads the output of the test runner, which ends each of its `runs` with a line of counts. */
export const testFigures = (output: string, runs: number): string =>
  `${passedIn(output, runs)} tests, none skipped`;

/** Adds up the lines of counts in the output, of which there must be `runs`. */
export function passedIn(output: string, runs: number): number {
  const counts = [...output.matchAll(/^(\d+) passed, (\d+) failed(, \d+ skipped)?$/gm)];
  if (counts.length !== runs)
    throw new Error(`expected the counts of ${runs} runs of tests, but found ${counts.length}`);
  for (const [line, passed, failed, skipped] of counts)
    if (passed === '0' || failed !== '0' || skipped !== undefined) throw new Error(line);
  return counts.reduce((sum, [, passed]) => sum + Number(passed), 0);
}

/**
 * Reads the output of a harness scenario. Returns the detail of its verdict and the last match of each
 * pattern.
 */
export function scenarioFigures(output: string, ...patterns: readonly RegExp[]): string {
  const skipped = /^(?:skipped: |\w+: skipped\b).*/m.exec(output);
  if (skipped !== null) throw new Error(skipped[0]);
  const verdict = /^PASSED(?:: (.*))?$/m.exec(output);
  if (verdict === null) throw new Error('the output has no line that begins with PASSED');
  const steps = output.match(/^\[ *[\d.]+ s\] +ok, /gm)?.length;
  return [
    verdict[1],
    steps && `${steps} steps`,
    ...patterns.map((pattern) => output.match(new RegExp(pattern, 'gm'))?.at(-1)),
  ]
    .filter(Boolean)
    .join('; ');
}

/** Reads the output of `make mutants`, which may have the rows of other mutants, too. */
export function catchingSeed(output: string, mutant: string): number {
  const row = output.split('\n').find((line) => line.startsWith(`${mutant}  `)) ?? '';
  return Number(requireLine(row.slice(mutant.length), /^ +(\d+) /));
}

/** Returns the first capture of a line that the output must contain. */
export function requireLine(output: string, pattern: RegExp): string {
  const match = new RegExp(pattern, 'm').exec(output);
  if (match === null) throw new Error(`the output has no line that matches ${pattern.source}`);
  return match[1] ?? match[0];
}
