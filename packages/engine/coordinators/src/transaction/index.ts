export { MarkerWriter } from './marker-writer.ts';
export {
  TransactionCoordinator,
  type TransactionCoordinatorOptions,
  type TransactionResponseOf,
} from './transaction-coordinator.ts';
export { HangingTransactions } from './hanging-transactions.ts';
export { AddPartitionsToTxnManager } from './add-partitions-to-txn-manager.ts';
export { transactionTopicSettings } from './transaction-topic.ts';
