// Rejects options that no client class knows, such as typos or the options of kafkajs. Each class tolerates
// the options of the other client classes, so that several clients can share one options object.
import { TidemarkError } from '@tidemark/core';
import { rejectMisplacedSettings } from './misplaced-settings.ts';
import { createPropertyCheck } from './option-checks.ts';

const setting = (name: string): string => `use config: { '${name}': ... }`;

/**
 * The properties of all client classes. `test/settings/config-types.test.ts` makes the compiler compare them
 * with the option types.
 */
const properties = {
  brokers: true,
  namespace: true,
  config: true,
  tokenProvider: true,
  groupId: true,
  topics: true,
  bindings: true,
  keySerializer: true,
  valueSerializer: true,
  keyDeserializer: true,
  valueDeserializer: true,
  partitioner: true,
  interceptors: true,
  traceHeaders: true,
  maxProcessingMs: true,
  onError: true,
  onLate: true,
  onDeletion: true,
  onTruncation: true,
  onGroupEvent: true,
  onPreparedTransaction: true,
  followsBindings: true,
  wirings: true,
  remote: true,
  onTopic: true,
  prefetchesShortJobs: true,
  checksPartitions: true,
  freesBuffers: true,
  sharedAddresses: true,
  coordinatorContact: true,
  isolatesTopics: true,
  maxThrottledAttempts: true,
  transactionSessionMs: true,
  skipTopicCreation: true,
  channel: true,
  clock: true,
  random: true,
  transport: true,
} as const;

export type ClientProperty = keyof typeof properties;

const check = createPropertyCheck<typeof properties>(properties, {
  concurrency: 'pass it to run()',
  connectionTimeout: setting('socket.connection.setup.timeout.ms'),
  createPartitioner: 'use partitioner',
  fromBeginning: setting('auto.offset.reset'),
  idempotent: setting('enable.idempotence'),
  readUncommitted: setting('isolation.level'),
  requestTimeout: setting('request.timeout.ms'),
  retry: setting('retry.backoff.ms'),
  transactionalId: setting('transactional.id'),
  transactionTimeout: setting('transaction.timeout.ms'),
});

/** Throws INVALID_CONFIG for an unknown option, or for a setting that belongs inside `config`. */
export function requireClientProperties(options: object): void {
  rejectMisplacedSettings(options);
  const problem = check(options);
  if (problem !== undefined) throw new TidemarkError('INVALID_CONFIG', `client options: ${problem}`);
}
