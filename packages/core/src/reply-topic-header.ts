/** The topic to which a worker writes its reply to a request, as text. The name is that of Spring for Apache Kafka. */
export const REPLY_TOPIC_HEADER = 'kafka_replyTopic';
