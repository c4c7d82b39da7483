// Broker settings for transactions, with Kafka's names and defaults.

import { boolean, int, long } from '../descriptor.ts';

const MIB = 1_048_576;
const HOUR_MS = 3_600_000;

export const transactionSpecs = {
  'transaction.max.timeout.ms': int(900_000, {
    min: 1,
    unit: 'ms',
    doc: 'The maximum transaction.timeout.ms of producers. An open transaction delays consumers with isolation.level=read_committed until it ends.',
  }),
  'transaction.two.phase.commit.enable': boolean(true, {
    doc: 'Whether producers may prepare transactions, to commit them together with a change in another system (KIP-939). In Kafka, this is disabled by default, because such transactions never time out there.',
  }),
  'transaction.prepared.max.age.ms': long(24 * HOUR_MS, {
    own: true,
    min: 1,
    unit: 'ms',
    doc: 'How long a prepared transaction waits for its outcome. Afterwards, it is aborted, which the broker logs as a warning and counts in tidemark_prepared_transactions_abandoned. Consumers with isolation.level=read_committed wait for prepared transactions.',
  }),
  'transactional.id.expiration.ms': int(168 * HOUR_MS, {
    min: 1,
    unit: 'ms',
    doc: 'How long to keep a transactional ID that is not used. It does not expire while its transaction is open. A producer whose ID has expired must be restarted.',
  }),
  'transaction.remove.expired.transaction.cleanup.interval.ms': int(HOUR_MS, {
    min: 1,
    unit: 'ms',
    doc: 'How often to remove expired transactional IDs.',
  }),
  'transaction.state.log.num.partitions': int(50, {
    min: 1,
    doc: 'The number of partitions of `__transaction_state`. Transactional IDs are distributed over the leaders of these partitions. It applies when the topic is created, with the first transactional producer, and cannot be changed later.',
  }),
  'transaction.state.log.replication.factor': int(3, {
    min: 1,
    max: 32767,
    derivedDefault: '3, but on the only voter at most the number of hosts',
    doc: 'The replication factor of `__transaction_state`. The controller adds replicas if the topic has fewer. Transactions do not work until the cluster has this many brokers.',
  }),
  'transaction.state.log.min.isr': int(2, {
    min: 1,
    derivedDefault: '2, or 1 in a single-node cluster',
    doc: 'The min.insync.replicas of `__transaction_state`, limited to its replication factor. It applies when the topic is created.',
  }),
  'transaction.state.log.segment.bytes': int(100 * MIB, {
    min: MIB,
    unit: 'bytes',
    doc: 'The maximum segment size of `__transaction_state`. It does not affect how fast a coordinator starts, because brokers compact this topic without waiting for a full segment.',
  }),
};
