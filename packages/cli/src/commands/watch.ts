// Repeats a command until Ctrl-C, for `--watch`. On a terminal, each result replaces the previous one. Files
// and pipes receive all results.
import { setTimeout } from 'node:timers/promises';
import { writeWithBackpressure, type CommandContext } from '../command-context.ts';

const CLEAR_SCREEN = '\u001b[H\u001b[2J';

/** True if the output is a table on a terminal. */
export function isTerminalTable({ io, output }: Pick<CommandContext, 'io' | 'output'>): boolean {
  return io.stdout.isTTY === true && (output === undefined || output === 'table' || output === 'wide');
}

/**
 * Writes the result of `check` every `intervalMs`, counted from the end of the previous write. Ends when the
 * command is interrupted or stdout is closed.
 */
export async function watch(
  context: CommandContext,
  intervalMs: number,
  check: () => Promise<string>,
): Promise<void> {
  const { signal } = context.interruption;
  while (!signal.aborted) {
    const text = await check();
    if (
      !(await writeWithBackpressure(
        context.io.stdout,
        `${isTerminalTable(context) ? CLEAR_SCREEN : ''}${text}`,
      ))
    )
      return;
    // Rejects when the signal is aborted, which then ends the loop.
    await setTimeout(intervalMs, undefined, { signal }).catch(() => undefined);
  }
}

/** Formats the time in UTC, e.g. `13:05:59`. */
export const formatTimeOfDay = (atMs: number): string => new Date(atMs).toISOString().slice(11, 19);
