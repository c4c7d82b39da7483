// Gauges for the open and prepared transactions that this broker coordinates.

import { isBrokerContext, type NodeContext } from '@tidemark/api';
import { singleSample, type AddGauge } from './gauge.ts';

export function addTransactionGauges(add: AddGauge, context: NodeContext): void {
  if (!isBrokerContext(context)) return;
  const { transactions, clock } = context;
  const preparedAtMs = (): readonly number[] =>
    transactions
      .list()
      .transactions.filter(({ transaction }) => transaction.state === 'Prepared')
      .map(({ transaction }) => transaction.updateTimestampMs);
  add(
    'tidemark_open_transactions',
    'Number of transactions that have begun, and are neither prepared nor ending.',
    [],
    () =>
      singleSample(
        transactions.list().transactions.filter(({ transaction }) => transaction.state === 'Ongoing').length,
      ),
  );
  add(
    'tidemark_prepared_transactions',
    'Number of prepared transactions that wait for their outcome.',
    [],
    () => singleSample(preparedAtMs().length),
  );
  add(
    'tidemark_oldest_prepared_transaction_seconds',
    'Age of the oldest prepared transaction. It is aborted at transaction.prepared.max.age.ms.',
    [],
    () => {
      const nowMs = clock.wallMs();
      return singleSample(preparedAtMs().reduce((oldest, atMs) => Math.max(oldest, nowMs - atMs), 0) / 1_000);
    },
  );
  add(
    'tidemark_prepared_transactions_abandoned',
    'Number of prepared transactions aborted since the start because of transaction.prepared.max.age.ms. Their applications may have committed their part.',
    [],
    () => singleSample(transactions.abandonedCount),
  );
}
