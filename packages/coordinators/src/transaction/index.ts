export { MarkerWriter } from './marker-writer.ts';
export {
  TransactionCoordinator,
  type TransactionCoordinatorOptions,
  type TransactionResponseOf,
} from './transaction-coordinator.ts';
export { HangingTransactions, type HangingTransaction } from './hanging-transactions.ts';
export { CoordinatorGate, type JoinRequest } from './coordinator-gate.ts';
export { transactionTopicSettings } from './transaction-topic.ts';
