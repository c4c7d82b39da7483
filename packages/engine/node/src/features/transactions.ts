// Transactions: their coordinator, the writing of markers, and the verification of transactional writes
// (KIP-890).

import type { BrokerConfig } from '@tidemark/config';
import {
  AddPartitionsToTxnManager,
  HangingTransactions,
  InternalTopic,
  MarkerWriter,
  TransactionCoordinator,
  transactionTopicSettings,
  type CoordinatorLimits,
  type TransactionCoordinatorOptions,
} from '@tidemark/coordinators';
import { coordinatorContext, overruledDefault, type Feature, type FeatureContext } from './feature.ts';
import type { GroupServices } from './groups.ts';

export interface TransactionServices {
  /** The transactions that this broker coordinates. */
  readonly transactions: TransactionCoordinator;
  /** Adds partitions to the transactions of any broker. */
  readonly addPartitionsToTxnManager: AddPartitionsToTxnManager;
  readonly hangingTransactions: HangingTransactions;
  readonly transactionsTopic: InternalTopic;
}

export type TransactionFeatureSettings = Pick<
  TransactionCoordinatorOptions,
  'commitTimeout' | 'expirationCheckMs' | 'limits' | 'settings'
>;

export function transactionFeatureSettings(
  config: BrokerConfig,
  limits: CoordinatorLimits,
): TransactionFeatureSettings {
  const commitTimeout = 'offsets.commit.timeout.ms';
  return {
    settings: {
      maxTimeoutMs: config.get('transaction.max.timeout.ms'),
      canPrepare: config.get('transaction.two.phase.commit.enable'),
      preparedMaxAgeMs: config.get('transaction.prepared.max.age.ms'),
      expirationMs: config.get('transactional.id.expiration.ms'),
      maxRecordsPerWrite: 1_000,
    },
    limits,
    commitTimeout: { ms: config.get(commitTimeout), setting: commitTimeout },
    expirationCheckMs: config.get('transaction.remove.expired.transaction.cleanup.interval.ms'),
  };
}

export function openTransactions(
  context: FeatureContext,
  settings: TransactionFeatureSettings,
  { groups }: GroupServices,
): Feature<TransactionServices> {
  const { calls, config, log, onError, producerIds, readBarrier, replicas } = context;
  const markers = new MarkerWriter({
    ...calls,
    onError,
    partitions: replicas,
    readBarrier,
    endOffsets: (partition, marker) => groups.endTransaction(partition, marker),
  });
  const expirationMs = overruledDefault(context, 'transactional.id.expiration.ms');
  const preparedMaxAgeMs = overruledDefault(context, 'transaction.prepared.max.age.ms');
  const transactions = new TransactionCoordinator({
    ...settings,
    settings: {
      ...settings.settings,
      get expirationMs() {
        return expirationMs() ?? settings.settings.expirationMs;
      },
      get preparedMaxAgeMs() {
        return preparedMaxAgeMs() ?? settings.settings.preparedMaxAgeMs;
      },
    },
    ...coordinatorContext(context),
    shardClock: context.metadata.listening,
    markers,
    newProducerId: () => producerIds.next(),
    onAbandoned: ({ transactionalId, transaction: { producerId, producerEpoch, updateTimestampMs } }) =>
      log.warn(
        { transactionalId, producerId, producerEpoch, preparedTimestampMs: updateTimestampMs },
        'aborting a prepared transaction that is older than transaction.prepared.max.age.ms; its application may have committed its part',
      ),
    onFatal: context.fatalIn('a transaction coordinator'),
  });
  transactions.follow(replicas);
  const addPartitionsToTxnManager = new AddPartitionsToTxnManager({ ...calls, coordinator: transactions });
  const hangingTransactions = new HangingTransactions({
    ...calls,
    coordinator: transactions,
    partitions: replicas,
  });
  const transactionsTopic = new InternalTopic(context, transactionTopicSettings(config));
  return {
    services: { transactions, addPartitionsToTxnManager, hangingTransactions, transactionsTopic },
    close: async () => {
      addPartitionsToTxnManager.close();
      hangingTransactions.close();
      await transactions.close();
    },
  };
}
