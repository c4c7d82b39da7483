// Record headers that brokers interpret.

/** When a record expires, in ms since the Unix epoch as decimal text. Other values have no effect. */
export const EXPIRATION_HEADER = 'tidemark.expire.at';

/** The topic to which a worker writes its reply to a request, as text. The name is that of Spring for Apache Kafka. */
export const REPLY_TOPIC_HEADER = 'kafka_replyTopic';
