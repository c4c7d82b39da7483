#!/usr/bin/env node
// The entry point of the `tidemark` command: handles signals, exit codes and error messages. To start quickly, each command loads its own
// code only when it runs.
import { isatty } from 'node:tty';
import { setFlagsFromString } from 'node:v8';
import { CommanderError } from 'commander';
import picocolors from 'picocolors';
import { write } from './command-context.ts';
import { CommandFailure, exitCodes, toCommandFailure, type ExitCode } from './exit.ts';
import { Interruption } from './interruption.ts';
import { makeProgram } from './program/program.ts';

// V8 counts buffers towards the heap size. The heap is small (about 14 MB of objects), so with the default settings every few MB of batches
// trigger a full garbage collection, which takes a fifth of a busy server's CPU time. Letting the heap grow to four times its live size
// costs about 20 MB and avoids almost all of these collections.
setFlagsFromString('--heap-growing-percent=300');
// By default, a background thread frees unused buffers. Without a free core it falls behind, and the process grows past its memory limits.
setFlagsFromString('--no-concurrent-array-buffer-sweeping');

const SIGNAL_EXIT = { SIGINT: 130, SIGTERM: 143 } as const;

let exitCode: number = exitCodes.ok;

let streaming = false;
const interruption = new Interruption(() => {
  streaming = true;
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => {
      if (!interruption.request(signal)) process.exit(SIGNAL_EXIT[signal]);
    });
  }
});

// The reader of stdout has exited (`| head`). Streaming commands finish their work, and others exit immediately.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error;
  if (streaming) interruption.request('EPIPE');
  else process.exit(exitCodes.ok);
});
process.stderr.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error;
});

function report(error: unknown): ExitCode {
  // Commander has already printed the message. Requested help is a success, but help because of a missing command is not.
  if (error instanceof CommanderError) return error.exitCode === 0 ? exitCodes.ok : exitCodes.usage;
  const failure = toCommandFailure(error);
  // `stderr.isTTY` is undefined for a pipe. picocolors would then decide by itself and enable colors in CI.
  const colors = picocolors.createColors(isatty(process.stderr.fd) && process.env['NO_COLOR'] === undefined);
  let text = `${colors.red('error:')} ${failure.message}\n`;
  if (failure.hint !== undefined) text += `${colors.cyan('next:')}  ${failure.hint}\n`;
  if (process.env['TIDEMARK_DEBUG'] !== undefined || isUnforeseen(error)) {
    text += `${error instanceof Error ? (error.stack ?? '') : ''}\n`;
  }
  process.stderr.write(text);
  return failure.exitCode;
}

/** True for a bug, whose stack is printed: neither a CommandFailure nor a system error. */
function isUnforeseen(error: unknown): boolean {
  return !(error instanceof CommandFailure) && !(error instanceof Error && 'code' in error);
}

try {
  const program = makeProgram({
    io: { stdin: process.stdin, stdout: process.stdout, stderr: process.stderr, environment: process.env },
    interruption,
    setExitCode: (code) => {
      exitCode = code;
    },
  });
  await program.parseAsync(process.argv);
} catch (error) {
  exitCode = report(error);
}
// Wait until the output has been written, then exit even if connections or timers are still open.
await write(process.stdout, '');
process.exit(exitCode);
