// Draws plots with gnuplot.
import { spawnSync } from 'node:child_process';

/** Runs the script. If that fails, writes the reason to stderr and returns false. */
export function drawPlot(script: string): boolean {
  const { error, status, stderr } = spawnSync('gnuplot', ['-'], { input: script, encoding: 'utf8' });
  if (status === 0) return true;
  process.stderr.write(
    `the plot was not drawn: ${error === undefined ? stderr : 'gnuplot is not installed'}\n`,
  );
  return false;
}
