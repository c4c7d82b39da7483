// Runs one command line: parses it, runs the command, and turns errors into messages and exit codes. It does
// not use `process`.
import { CommanderError } from 'commander';
import picocolors from 'picocolors';
import { withNamespaceFlag } from '@tidemark/core';
import type { CommandIo } from './command-context.ts';
import { CommandFailure, exitCodes, toCommandFailure, type ExitCode } from './exit.ts';
import type { Interruption } from './interruption.ts';
import { moveGlobalOptions } from './program/global-options.ts';
import { makeProgram } from './program/program.ts';

/** `args` are the arguments after `tidemark`. Resolves with the exit code. */
export async function runCommandLine(
  args: readonly string[],
  io: CommandIo,
  interruption: Interruption,
): Promise<number> {
  let exitCode: number = exitCodes.ok;
  const setExitCode = (code: number): void => {
    exitCode = code;
  };
  let namespace: string | undefined;
  try {
    const program = makeProgram({ io, interruption, setExitCode });
    await program
      .hook('preAction', (_, command) => {
        namespace = command.opts<{ namespace?: string }>().namespace || undefined;
      })
      .parseAsync(moveGlobalOptions(program, args), { from: 'user' });
    return exitCode;
  } catch (error) {
    return report(error, io, namespace);
  }
}

function report(error: unknown, { stderr, environment }: CommandIo, namespace: string | undefined): ExitCode {
  // Commander has already printed the message. Requested help is a success, but help because of a missing
  // command is not.
  if (error instanceof CommanderError) return error.exitCode === 0 ? exitCodes.ok : exitCodes.usage;
  const failure = toCommandFailure(error);
  // `stderr.isTTY` is undefined for a pipe. picocolors would then decide by itself and enable colors in CI.
  const colors = picocolors.createColors(stderr.isTTY === true && environment['NO_COLOR'] === undefined);
  let text = `${colors.red('error:')} ${failure.message}\n`;
  if (failure.hint !== undefined)
    text += `${colors.cyan('next:')}  ${withNamespaceFlag(namespace, failure.hint)}\n`;
  if (environment['TIDEMARK_DEBUG'] !== undefined || isUnforeseen(error)) {
    text += `${error instanceof Error ? (error.stack ?? '') : ''}\n`;
  }
  stderr.write(text);
  return failure.exitCode;
}

/** True for a bug, whose stack is printed: neither a CommandFailure nor a system error. */
function isUnforeseen(error: unknown): boolean {
  return !(error instanceof CommandFailure) && !(error instanceof Error && 'code' in error);
}
