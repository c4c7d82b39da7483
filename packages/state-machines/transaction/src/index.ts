export { NEEDS_PRODUCER_ID } from './decision.ts';
export { decodeTransactionRecord, encodeTransactionRecord, type TransactionRecord } from './record-codec.ts';
export { listPartitions, NO_PARTITIONS, type TransactionPartitions } from './transaction-partitions.ts';
export type * from './transaction-request.ts';
export {
  TransactionShard,
  type ListedTransaction,
  type TransactionOutput,
  type TransactionFilter,
  type TransactionSettings,
  type TransactionShardTypes,
} from './transaction-shard.ts';
export {
  isDecided,
  isOpen,
  NO_PRODUCER_EPOCH,
  NO_PRODUCER_ID,
  transactionStates,
  type ClientTransactionVersion,
  type Transaction,
  type TransactionalId,
  type TransactionState,
} from './transaction.ts';
