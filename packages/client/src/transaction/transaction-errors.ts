// What the errors of transactions mean for the application, and what to do about them.
import { TidemarkError } from '@tidemark/core';
import type { ErrorName } from '@tidemark/core';

/** The coordinator has given the transactional ID to another producer. */
const FENCED: ReadonlySet<ErrorName> = new Set<ErrorName>(['INVALID_PRODUCER_EPOCH', 'PRODUCER_FENCED']);

export const isFenced = ({ error }: TidemarkError): boolean => FENCED.has(error);

/**
 * Errors of records and commits whose transaction the coordinator has already aborted, unless the producer is
 * fenced.
 */
export const isAbortedByCoordinator = ({ error }: TidemarkError): boolean =>
  FENCED.has(error) || error === 'INVALID_TXN_STATE';

const TRANSACTION_LOST: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'INVALID_PRODUCER_EPOCH',
  'INVALID_PRODUCER_ID_MAPPING',
  'INVALID_TXN_STATE',
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'PRODUCER_FENCED',
  'TRANSACTION_ABORTABLE',
  'UNKNOWN_PRODUCER_ID',
]);

/**
 * Returns whether the error means that the transaction cannot continue, for example because it has timed out
 * or another producer has taken over its transactional ID. A new transaction with a new producer epoch may
 * still commit the same records.
 */
export const isTransactionLost = ({ error }: TidemarkError): boolean => TRANSACTION_LOST.has(error);

/** What a fenced producer knows about its transaction. `none`: none was open. */
export type FencedOutcome = 'aborted' | 'none' | 'unknown';

const fencedOutcomes: Readonly<Record<FencedOutcome, string>> = {
  aborted: 'Its open transaction was aborted. ',
  none: '',
  unknown: 'It is unknown whether its last transaction was committed or aborted. ',
};

/**
 * Another producer has replaced this one, which must be closed.
 *
 * @example
 * if (error instanceof ProducerFenced) await producer.close();
 */
export class ProducerFenced extends TidemarkError {
  constructor(transactionalId: string, cause: TidemarkError, outcome: FencedOutcome) {
    const text = `another producer uses transactional.id "${transactionalId}" and has replaced this one, or an operator has aborted its transaction. ${fencedOutcomes[outcome]}Close this producer, and give each running producer its own transactional.id`;
    super('PRODUCER_FENCED', text, { cause });
  }
}

export function transactionTimedOutError(timeoutMs: number, cause: TidemarkError): TidemarkError {
  const text = `the transaction was open for longer than transaction.timeout.ms (${timeoutMs}) and was aborted. Repeat it with fewer records, or raise the setting`;
  return new TidemarkError('TRANSACTION_ABORTABLE', text, { cause });
}

/** For records that are dropped because the transaction cannot be committed any more. */
export function transactionAbortedError(cause: TidemarkError | undefined): TidemarkError {
  const why = cause === undefined ? '' : ` after an error: ${cause.message}`;
  return new TidemarkError('TRANSACTION_ABORTABLE', `the transaction is being aborted${why}`, { cause });
}

/**
 * The coordinator has not confirmed a commit or abort, so the outcome is unknown. If `error` is
 * REQUEST_TIMED_OUT, repeat the call to learn the outcome. If it is INVALID_PRODUCER_ID_MAPPING, the
 * coordinator has forgotten the transaction, and the only way to find out is to check whether its records
 * exist.
 *
 * @example
 * // After commitTransaction() has failed:
 * if (error instanceof TransactionOutcomeUnknown && error.error === 'REQUEST_TIMED_OUT')
 *   await producer.commitTransaction();
 */
export class TransactionOutcomeUnknown extends TidemarkError {}

/**
 * The error for a commit or abort without a confirmed outcome. The same request can be repeated to find out
 * the outcome.
 */
export function outcomeUnconfirmedError(
  commit: boolean,
  maxBlockMs: number,
  cause: TidemarkError,
): TransactionOutcomeUnknown {
  const call = commit ? 'commitTransaction()' : 'abortTransaction()';
  const state = commit ? 'It is unknown whether the transaction was committed. ' : '';
  const limit = cause.retriable ? ` within ${maxBlockMs} ms (max.block.ms)` : '';
  const text = `the coordinator did not confirm the end of the transaction${limit}. ${state}Call ${call} again to find out; the next transaction does so, too: ${cause.message}`;
  return new TransactionOutcomeUnknown('REQUEST_TIMED_OUT', text, { cause });
}

/** The response to a commit was lost, and the coordinator has forgotten the transaction since then. */
export function outcomeForgottenError(cause: TidemarkError): TransactionOutcomeUnknown {
  const text = `the coordinator did not confirm the commit in time and no longer knows the transaction. It is unknown whether it was committed. Check whether its records exist before you repeat it: ${cause.message}`;
  return new TransactionOutcomeUnknown(cause.error, text, { cause });
}

/**
 * The application's decision about a prepared transaction came too late: it had already ended.
 *
 * @example
 * if (error instanceof PreparedTransactionEnded) console.error('compare the topic with the database:', error.message);
 */
export class PreparedTransactionEnded extends TidemarkError {
  constructor(token: string, commit: boolean, cause: TidemarkError) {
    const isOpposite = cause.error === 'INVALID_TXN_STATE';
    const how = isOpposite ? (commit ? 'aborted' : 'committed') : 'ended';
    const next = commit
      ? 'An operator, another producer or transaction.prepared.max.age.ms may have aborted it. If its records are missing, write them again in a new transaction'
      : 'Another producer or an operator may have committed it';
    const text = `the prepared transaction ${token} could not be ${commit ? 'committed' : 'aborted'}, because it had already ${isOpposite ? 'been ' : ''}${how}. ${next}`;
    super('INVALID_TXN_STATE', text, { cause });
  }
}

/**
 * The transaction is committed, but readers with `read_committed` cannot see all of its records yet.
 *
 * @example
 * try {
 *   await producer.commitTransaction({ waitUntilVisible: true });
 * } catch (error) {
 *   if (!(error instanceof TransactionNotVisible)) throw error;
 * }
 */
export class TransactionNotVisible extends TidemarkError {
  constructor(partitions: readonly string[], timeoutMs: number) {
    const more = partitions.length > 5 ? ` and ${partitions.length - 5} more partitions` : '';
    const text = `the transaction is committed, so do not repeat it, but consumers with isolation.level=read_committed cannot read its records in ${partitions.slice(0, 5).join(', ')}${more} after ${timeoutMs} ms. Another transaction may be open there: see \`tidemark transaction list\``;
    super('REQUEST_TIMED_OUT', text);
  }
}
