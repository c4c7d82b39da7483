// Connects the `tidemark` command to the streams and signals of the process, and exits when it has ended.
// To start quickly, each command loads its own code only when it runs.
import { waitUntilWritten } from './command-context.ts';
import { exitCodes } from './exit.ts';
import { tuneHeap } from './heap-settings.ts';
import { Interruption } from './interruption.ts';
import { runCommandLine } from './run-command-line.ts';

tuneHeap(process.argv[2] === 'server');

const SIGNAL_EXIT = { SIGINT: 130, SIGTERM: 143 } as const;

let streaming = false;
const interruption = new Interruption(() => {
  streaming = true;
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => {
      if (!interruption.request(signal)) process.exit(SIGNAL_EXIT[signal]);
    });
  }
});

// The reader of stdout has exited (`| head`). Streaming commands finish their work, and others exit
// without finishing it.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error;
  if (streaming) interruption.request('EPIPE');
  else void waitUntilWritten(process.stderr).then(() => process.exit(exitCodes.ok));
});
process.stderr.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error;
});

const { stdin, stdout, stderr, env: environment } = process;
const exitCode = await runCommandLine(
  process.argv.slice(2),
  { stdin, stdout, stderr, environment },
  interruption,
);
// Wait until the output has been written, then exit even if connections or timers are still open.
await Promise.all([stdout, stderr].map(waitUntilWritten));
process.exit(exitCode);
