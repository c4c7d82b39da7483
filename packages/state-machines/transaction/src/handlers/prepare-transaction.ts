// PrepareTxn: from now on, the transaction waits for the decision of the application, which may have to
// recover first. Its producer ID and epoch identify it, because every transaction has an epoch of its own
// (KIP-890). Any process that knows them can end it with EndTxn.

import {
  CONCURRENT_TRANSACTIONS_DECISION,
  rejectFenced,
  NEEDS_PRODUCER_ID,
  rejectWith,
} from '../decision.ts';
import type { TransactionDecision, RuleContext } from '../decision.ts';
import type { PrepareTransactionRequest } from '../transaction-request.ts';
import { isDecided, isOpen, type Transaction } from '../transaction.ts';
import { beginTransaction } from './add-partitions.ts';
import { checkProducer, isEndTxnRetry } from './end-transaction.ts';

export function prepareTransaction(
  current: Transaction | undefined,
  request: PrepareTransactionRequest,
  { time, canPrepare }: RuleContext,
): TransactionDecision {
  const producer = { ...request, clientVersion: 2 as const };
  const rejected = checkProducer(current, producer);
  if (current === undefined || rejected !== undefined) return rejected!;
  if (isEndTxnRetry(producer, current)) {
    return isOpen(current) || current.state === 'Empty' ? rejectFenced(request, current) : ended(current);
  }
  if (current.state === 'Prepared')
    return { response: { ok: true, preparedTimestampMs: current.updateTimestampMs } };
  if (isDecided(current)) return CONCURRENT_TRANSACTIONS_DECISION;
  if (!canPrepare) return DISABLED;
  // A transaction without records is prepared, too, so that each prepared transaction has an epoch of its
  // own.
  const open = current.state === 'Ongoing' ? current : beginTransaction(current, request.newProducerId, time);
  if (open === undefined) return { response: NEEDS_PRODUCER_ID };
  if (current.state === 'Ongoing' && current.clientVersion < 2) return TOO_OLD;
  const next: Transaction = {
    ...open,
    state: 'Prepared',
    clientVersion: 2,
    updateTimestampMs: time.timestampMs,
  };
  return { next, response: { ok: true, preparedTimestampMs: next.updateTimestampMs } };
}

const ended = ({ state }: Transaction): TransactionDecision =>
  rejectWith('INVALID_TXN_STATE', `a transaction in state ${state} cannot be prepared`);

const DISABLED = rejectWith(
  'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
  'prepared transactions are disabled: set transaction.two.phase.commit.enable=true on the brokers',
);

const TOO_OLD = rejectWith(
  'INVALID_TXN_STATE',
  'only transactions of producers with transaction version 2 can be prepared',
);
