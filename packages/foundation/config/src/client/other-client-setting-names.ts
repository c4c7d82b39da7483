// Maps setting names of other Kafka clients to Kafka's names. These names are not accepted, but the error
// message suggests the right one. Spellings such as `lingerMs` or `request_timeout_ms` need no entry, because
// `isSimilarSettingName` recognizes them.

/** librdkafka (and its bindings), KafkaJS, kafka-python, franz-go. */
export const otherClientSettingNames: Readonly<Record<string, string>> = {
  autoCommit: 'enable.auto.commit',
  'compression.codec': 'compression.type',
  compression: 'compression.type',
  connectionTimeout: 'socket.connection.setup.timeout.ms',
  'fetch.message.max.bytes': 'max.partition.fetch.bytes',
  'fetch.wait.max.ms': 'fetch.max.wait.ms',
  fromBeginning: 'auto.offset.reset',
  idempotence: 'enable.idempotence',
  idempotent: 'enable.idempotence',
  maxBytes: 'fetch.max.bytes',
  maxBytesPerPartition: 'max.partition.fetch.bytes',
  'max.in.flight': 'max.in.flight.requests.per.connection',
  maxInFlightRequests: 'max.in.flight.requests.per.connection',
  maxWaitTimeInMs: 'fetch.max.wait.ms',
  'message.max.bytes': 'max.request.size',
  'message.send.max.retries': 'retries',
  'message.timeout.ms': 'delivery.timeout.ms',
  minBytes: 'fetch.min.bytes',
  partitionAssigners: 'partition.assignment.strategy',
  'queue.buffering.max.kbytes': 'buffer.memory',
  'queue.buffering.max.ms': 'linger.ms',
  rebalanceTimeout: 'max.poll.interval.ms',
  'request.required.acks': 'acks',
  sasl: 'sasl.mechanism',
  'sasl.mechanisms': 'sasl.mechanism',
  'socket.timeout.ms': 'request.timeout.ms',
  ssl: 'security.protocol',
  'ssl.ca.location': 'ssl.truststore.location',
  'ssl.certificate.location': 'ssl.keystore.location',
  'ssl.key.location': 'ssl.keystore.key.location',
};

/**
 * Whether two names are equal except for case, separators and a missing `ms`, such as `linger`, `lingerMs`
 * and `linger.ms`.
 */
export function isSimilarSettingName(given: string, known: string): boolean {
  const [plain, right] = [given, known].map((name) => name.toLowerCase().replaceAll(/[._-]/g, ''));
  return plain === right || `${plain!}ms` === right;
}
