// Prompts for confirmation before destructive changes. Without a terminal, the command fails and names the
// flag that skips the question.
import { createInterface } from 'node:readline/promises';
import type { CommandContext } from '../command-context.ts';
import { CommandFailure, usageFailure } from '../exit.ts';

/** Returns whether `confirm` will wait for an answer, during which the cluster can change. */
export const willPrompt = ({ io, yes }: CommandContext): boolean =>
  yes !== true && io.stdin.isTTY === true && io.stderr.isTTY === true;

/** Resolves if the user agrees or has given `-y`. Throws otherwise. */
export async function confirm(context: CommandContext, question: string): Promise<void> {
  const { io, cluster, yes = false } = context;
  if (yes) return;
  // The command line does not show which cluster a selected profile stands for.
  if (cluster.profile !== undefined)
    io.stderr.write(`profile ${cluster.profile}: ${cluster.brokers.join()}\n`);
  if (!willPrompt(context)) {
    io.stderr.write(`${question}\n`);
    const closed = io.stdin.isTTY === true ? 'stderr' : 'stdin';
    throw usageFailure(`confirmation needed, but ${closed} is not a terminal; add -y`);
  }
  const prompt = createInterface({ input: io.stdin, output: io.stderr });
  try {
    const response = await prompt.question(`${question} [y/N] `);
    if (/^y(?:es)?$/i.test(response.trim())) return;
  } finally {
    prompt.close();
  }
  throw new CommandFailure('nothing was changed');
}
