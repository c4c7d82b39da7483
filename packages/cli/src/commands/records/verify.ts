// Implements `tidemark verify`: compares a receipt file with the current contents of the partitions. Returns
// exit code 0 if no acknowledged record is lost, moved or changed, 1 if any is or the partitions cannot be
// read, and 2 if the file cannot be read.
import { verifyReceipts } from '@tidemark/operations';
import { withOperations } from '../../cluster-access.ts';
import type { CommandContext, CommandIo } from '../../command-context.ts';
import { exitCodes, usageFailure, type ExitCode } from '../../exit.ts';
import { openInput } from '../../input-stream.ts';
import { progressLine } from '../../output/progress-line.ts';
import { FindingPrinter } from './finding-printer.ts';

export interface VerifyOptions {
  readonly receipts: string;
  readonly search: number;
}

/** Reads the file. Errors are reported as usage failures (exit code 2). */
async function* readReceipts(io: CommandIo, path: string): AsyncGenerator<Buffer, void, undefined> {
  const input = openInput(io, path);
  try {
    for await (const chunk of input as AsyncIterable<Buffer>) yield chunk;
  } catch (error) {
    throw usageFailure(
      `the receipts cannot be read: ${error instanceof Error ? error.message : String(error)}`,
      'write them with `tidemark produce TOPIC --receipts FILE`',
    );
  } finally {
    input.destroy();
  }
}

export async function verify(
  context: CommandContext,
  _args: readonly string[],
  options: VerifyOptions,
): Promise<ExitCode | undefined> {
  const { stdout } = context.io;
  const progress = progressLine(context);
  const printer = new FindingPrinter(stdout, context.output ?? 'table');
  let read = 0;
  const summary = await withOperations(context, (operation) =>
    verifyReceipts(operation, readReceipts(context.io, options.receipts), {
      idleTimeoutMs: context.cluster.timeoutMs,
      searchOffsets: options.search,
      onFinding: async (finding) => {
        progress.clear();
        await printer.finding(finding);
      },
      onRead: (records) => {
        read += records;
        progress.update('read', read, 0, performance.now());
      },
    }),
  ).finally(() => progress.clear());
  await printer.summary(summary);
  return summary.ok ? undefined : exitCodes.failure;
}
