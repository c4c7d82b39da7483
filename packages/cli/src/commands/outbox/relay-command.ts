// Implements `tidemark outbox relay`. A fault in the set-up ends the command at its start. It waits for a
// database or a cluster that is down, because they often start together with it.
import { setTimeout as sleep } from 'node:timers/promises';
import { settledUntil } from '@tidemark/async';
import { loginTransactionPrefix } from '@tidemark/client/internal';
import { TidemarkError } from '@tidemark/core';
import { clientOptions, withAdmin } from '../../cluster-access.ts';
import type { CommandContext } from '../../command-context.ts';
import { DatabaseFailure, withDatabase, type Database, type DatabaseOptions } from './database.ts';
import { OutboxTables } from './outbox-tables.ts';
import { describe, Relay } from './relay.ts';
import { RelayMonitor } from './relay-monitor.ts';

interface RelayCommandOptions extends DatabaseOptions {
  readonly keep?: number;
  readonly listen?: string;
}

const DEFAULT_KEEP_MS = 24 * 3_600_000;
const START_RETRY_MS = 1_000;
/** Batches in flight get this long after a signal. The next relay finishes those that take longer. */
const STOP_MS = 5_000;

export function runRelay(
  context: CommandContext,
  _args: readonly string[],
  options: RelayCommandOptions,
): Promise<undefined> {
  const { signal } = context.interruption;
  const log = (line: string): void => void context.io.stderr.write(`${new Date().toISOString()}  ${line}\n`);
  const idPrefix = `${loginTransactionPrefix(clientOptions(context.cluster, {}).config)}outbox/`;
  return withDatabase(context, options, (database) =>
    withAdmin(context.cluster, async (admin) => {
      const monitor = new RelayMonitor(database);
      try {
        if (options.listen !== undefined)
          log(`serving /healthz, /status and /metrics at ${await monitor.listen(options.listen)}`);
        await waitForDatabase(database, signal, log);
        const contact = admin.cluster.describe({ allowStale: true }).catch((error: unknown) => {
          if (!(error instanceof TidemarkError && error.retriable)) throw error;
          log(`warning: the cluster does not respond yet: ${describe(error)}`);
        });
        await settledUntil([contact], signal);
        if (signal.aborted) return undefined;
        await contact;
        log('relaying the outbox');
        const running = new Relay(
          {
            tables: new OutboxTables(database, idPrefix),
            admin,
            idPrefix,
            keepMs: options.keep ?? DEFAULT_KEEP_MS,
            checkSchema: () => database.requireSchema(),
            log,
            onSent: (rows) => monitor.countSent(rows),
          },
          signal,
        ).run();
        await settledUntil([running], signal);
        await settledUntil([running], AbortSignal.timeout(STOP_MS));
        return undefined;
      } finally {
        monitor.close();
      }
    }),
  );
}

async function waitForDatabase(
  database: Database,
  signal: AbortSignal,
  log: (line: string) => void,
): Promise<void> {
  for (let logged = ''; !signal.aborted;) {
    try {
      const check = database.requireSchema();
      await Promise.race([check, settledUntil([check], signal)]);
      return;
    } catch (error) {
      if (!(error instanceof DatabaseFailure) || error.isSetUpFault) throw error;
      if (error.message !== logged) log(`warning: the relay is waiting: ${(logged = error.message)}`);
    }
    await settledUntil([sleep(START_RETRY_MS)], signal);
  }
}
