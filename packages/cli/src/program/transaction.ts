// Declares `tidemark transaction ...`.
import { Argument, Option, type Command } from 'commander';
import { durationArgument, setLazyAction, withClusterOptions, type ProgramHost } from './command.ts';

const load = () => import('../commands/transaction/transaction.ts');

export function declareTransactionCommands(host: ProgramHost, program: Command): void {
  const transactions = program
    .command('transaction')
    .alias('txn')
    .description('List, inspect, commit and abort transactions of producers');

  setLazyAction(
    host,
    withClusterOptions(transactions.command('list').alias('ls'))
      .description('List transactional IDs')
      .addOption(
        new Option('--state <state...>', 'only transactions in these states').choices([
          'Empty',
          'Ongoing',
          'Prepared',
          'PrepareCommit',
          'PrepareAbort',
          'CompleteCommit',
          'CompleteAbort',
        ]),
      ),
    async () => (await load()).listTransactions,
  );
  setLazyAction(
    host,
    withClusterOptions(transactions.command('describe'))
      .description('Show the producer, state and partitions of a transaction')
      .addArgument(new Argument('<transactional-id>', 'transactional.id of a producer')),
    async () => (await load()).describeTransaction,
  );
  setLazyAction(
    host,
    withClusterOptions(transactions.command('find-hanging'))
      .description('List transactions that have been open for a long time and delay read_committed consumers')
      .addOption(
        new Option('--longer-than <duration>', 'minimum duration, such as 90s or 1h')
          .argParser(durationArgument('--longer-than'))
          .default(900_000, '15m'),
      ),
    async () => (await load()).findHangingTransactions,
  );
  setLazyAction(
    host,
    withClusterOptions(transactions.command('commit'))
      .description('Commit a prepared transaction whose application cannot do it any more')
      .addArgument(new Argument('<transactional-id>', 'transactional.id of a producer'))
      .addHelpText(
        'after',
        '\nWarning: first check in the database of the application that it has committed its part. Otherwise consumers\nget records of something that has not happened. If the database has rolled back, use `abort` instead.',
      ),
    async () => (await load()).commitTransaction,
  );
  setLazyAction(
    host,
    withClusterOptions(transactions.command('abort'))
      .description(
        'Abort the open or prepared transaction of a producer, and fence the producer of an open one',
      )
      .addArgument(new Argument('<transactional-id>', 'transactional.id of a producer')),
    async () => (await load()).abortTransaction,
  );
}
