export { MarkerWriter } from './marker-writer.ts';
export {
  TransactionCoordinator,
  type TransactionCoordinatorOptions,
  type TransactionResponseOf,
} from './transaction-coordinator.ts';
export { HangingTransactions, type HangingTransaction } from './hanging-transactions.ts';
export { AddPartitionsToTxnManager, type AddPartitionsCall } from './add-partitions-to-txn-manager.ts';
export { transactionTopicSettings } from './transaction-topic.ts';
