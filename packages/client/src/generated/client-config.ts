// Generated from packages/foundation/config/src by packages/foundation/config/generate-config-docs.js; do not edit.
import type { ConfigList, ConfigNumber, UnknownSetting } from '../settings/config-values.ts';

/** The settings that all clients have, by Kafka’s names. */
export interface ClientConfigOptions {
  /** A name that identifies this client in the logs and metrics of the brokers. _string · default empty_ */
  readonly 'client.id'?: string | undefined;
  /** How long to wait for the response to a request before it fails. _int, ms · default `30000` · at least 1_ */
  readonly 'request.timeout.ms'?: ConfigNumber | undefined;
  /** How long to wait before the first retry of a failed request. The delay doubles with each further failure. _long, ms · default `100` · at least 0_ */
  readonly 'retry.backoff.ms'?: ConfigNumber | undefined;
  /** The maximum delay between two retries. _long, ms · default `1000` · at least 0_ */
  readonly 'retry.backoff.max.ms'?: ConfigNumber | undefined;
  /** How long to wait before the first attempt to restore a lost connection. _long, ms · default `50` · at least 0_ */
  readonly 'reconnect.backoff.ms'?: ConfigNumber | undefined;
  /** The maximum delay between two connection attempts. _long, ms · default `1000` · at least 0_ */
  readonly 'reconnect.backoff.max.ms'?: ConfigNumber | undefined;
  /** How long to wait for a connection to be established before trying again. The time for the DNS lookup is added. _long, ms · default `10000` · at least 1_ */
  readonly 'socket.connection.setup.timeout.ms'?: ConfigNumber | undefined;
  /** How often to refresh the metadata even if nothing seems to have changed. _long, ms · default `300000` · at least 0_ */
  readonly 'metadata.max.age.ms'?: ConfigNumber | undefined;
  /** How long a new client tries to connect if none of the addresses in `brokers` accepts connections. After that, its calls fail with the cause for each address. It no longer applies once a broker has responded. Raise it for applications that start before their cluster. -1: no limit. _long, ms · default `3000` · at least 0 · Tidemark only_ */
  readonly 'bootstrap.timeout.ms'?: ConfigNumber | undefined;
  /** How long a call waits for a topic that does not exist, in case it was just created. The timeout of the call, such as max.block.ms, also applies. -1: only the timeout of the call applies. _long, ms · default `2000` · at least 0 · Tidemark only_ */
  readonly 'unknown.topic.timeout.ms'?: ConfigNumber | undefined;
  /** The security protocol of the brokers’ listener: PLAINTEXT, SSL (TLS), SASL_PLAINTEXT or SASL_SSL. The SASL protocols require a user name and a password, or a token. _enum · default `PLAINTEXT` · one of `PLAINTEXT`, `SSL`, `SASL_PLAINTEXT`, `SASL_SSL`_ */
  readonly 'security.protocol'?: 'PLAINTEXT' | 'SSL' | 'SASL_PLAINTEXT' | 'SASL_SSL' | undefined;
  /** The mechanism to authenticate with. SCRAM never sends the password itself. OAUTHBEARER sends a JWT of an identity provider. _enum · default `SCRAM-SHA-256` · one of `SCRAM-SHA-256`, `SCRAM-SHA-512`, `OAUTHBEARER`_ */
  readonly 'sasl.mechanism'?: 'SCRAM-SHA-256' | 'SCRAM-SHA-512' | 'OAUTHBEARER' | undefined;
  /** The user name for SASL authentication. _string · default empty · Tidemark only_ */
  readonly 'sasl.username'?: string | undefined;
  /** The password for SASL authentication. _password · default empty · Tidemark only_ */
  readonly 'sasl.password'?: string | undefined;
  /** The user name and password in the format of Kafka clients: `org.apache.kafka.common.security.scram.ScramLoginModule required username="..." password="...";` _password · default empty_ */
  readonly 'sasl.jaas.config'?: string | undefined;
  /** The JWT for OAUTHBEARER. It cannot be renewed, so a program that outlives it needs `sasl.oauthbearer.token.location` or the client option `tokenProvider`. _password · default empty · Tidemark only_ */
  readonly 'sasl.oauthbearer.token'?: string | undefined;
  /** A file with the JWT for OAUTHBEARER. It is read again before the token expires. _string · default empty · Tidemark only_ */
  readonly 'sasl.oauthbearer.token.location'?: string | undefined;
  /** The format of the key store. Only PEM is supported. _enum · default `PEM` · one of `PEM`_ */
  readonly 'ssl.keystore.type'?: 'PEM' | undefined;
  /** A PEM file with the certificate to present, followed by any intermediate certificates. It also contains the private key, unless ssl.keystore.key.location is set. _string · default empty_ */
  readonly 'ssl.keystore.location'?: string | undefined;
  /** A PEM file with the private key, if it is not in ssl.keystore.location. _string · default empty · Tidemark only_ */
  readonly 'ssl.keystore.key.location'?: string | undefined;
  /** The password of the private key. Leave it empty if the key is not encrypted. _password · default empty_ */
  readonly 'ssl.key.password'?: string | undefined;
  /** The format of the trust store. Only PEM is supported. _enum · default `PEM` · one of `PEM`_ */
  readonly 'ssl.truststore.type'?: 'PEM' | undefined;
  /** A PEM file with the certificates of the certificate authorities that are trusted to identify brokers. If empty, the authorities included in Node.js are trusted. _string · default empty_ */
  readonly 'ssl.truststore.location'?: string | undefined;
  /** `https` verifies that the certificate of a node matches its host name. If empty, any name is accepted, and every owner of a certificate from a trusted authority can impersonate a node. _string · default `https`_ */
  readonly 'ssl.endpoint.identification.algorithm'?: string | undefined;
  /** The TLS versions to accept. _list · default `TLSv1.2,TLSv1.3` · any of `TLSv1.2`, `TLSv1.3`_ */
  readonly 'ssl.enabled.protocols'?: ConfigList<'TLSv1.2' | 'TLSv1.3'> | undefined;
  /** @deprecated Did you mean client.id? */ readonly clientId?: UnknownSetting<'Did you mean client.id?'>;
  /** @deprecated Did you mean request.timeout.ms? */ readonly requestTimeoutMs?: UnknownSetting<'Did you mean request.timeout.ms?'>;
  /** @deprecated Did you mean request.timeout.ms? */ readonly requestTimeout?: UnknownSetting<'Did you mean request.timeout.ms?'>;
  /** @deprecated Did you mean retry.backoff.ms? */ readonly retryBackoffMs?: UnknownSetting<'Did you mean retry.backoff.ms?'>;
  /** @deprecated Did you mean retry.backoff.ms? */ readonly retryBackoff?: UnknownSetting<'Did you mean retry.backoff.ms?'>;
  /** @deprecated Did you mean retry.backoff.max.ms? */ readonly retryBackoffMaxMs?: UnknownSetting<'Did you mean retry.backoff.max.ms?'>;
  /** @deprecated Did you mean retry.backoff.max.ms? */ readonly retryBackoffMax?: UnknownSetting<'Did you mean retry.backoff.max.ms?'>;
  /** @deprecated Did you mean reconnect.backoff.ms? */ readonly reconnectBackoffMs?: UnknownSetting<'Did you mean reconnect.backoff.ms?'>;
  /** @deprecated Did you mean reconnect.backoff.ms? */ readonly reconnectBackoff?: UnknownSetting<'Did you mean reconnect.backoff.ms?'>;
  /** @deprecated Did you mean reconnect.backoff.max.ms? */ readonly reconnectBackoffMaxMs?: UnknownSetting<'Did you mean reconnect.backoff.max.ms?'>;
  /** @deprecated Did you mean reconnect.backoff.max.ms? */ readonly reconnectBackoffMax?: UnknownSetting<'Did you mean reconnect.backoff.max.ms?'>;
  /** @deprecated Did you mean socket.connection.setup.timeout.ms? */ readonly socketConnectionSetupTimeoutMs?: UnknownSetting<'Did you mean socket.connection.setup.timeout.ms?'>;
  /** @deprecated Did you mean socket.connection.setup.timeout.ms? */ readonly socketConnectionSetupTimeout?: UnknownSetting<'Did you mean socket.connection.setup.timeout.ms?'>;
  /** @deprecated Did you mean metadata.max.age.ms? */ readonly metadataMaxAgeMs?: UnknownSetting<'Did you mean metadata.max.age.ms?'>;
  /** @deprecated Did you mean metadata.max.age.ms? */ readonly metadataMaxAge?: UnknownSetting<'Did you mean metadata.max.age.ms?'>;
  /** @deprecated Did you mean bootstrap.timeout.ms? */ readonly bootstrapTimeoutMs?: UnknownSetting<'Did you mean bootstrap.timeout.ms?'>;
  /** @deprecated Did you mean bootstrap.timeout.ms? */ readonly bootstrapTimeout?: UnknownSetting<'Did you mean bootstrap.timeout.ms?'>;
  /** @deprecated Did you mean unknown.topic.timeout.ms? */ readonly unknownTopicTimeoutMs?: UnknownSetting<'Did you mean unknown.topic.timeout.ms?'>;
  /** @deprecated Did you mean unknown.topic.timeout.ms? */ readonly unknownTopicTimeout?: UnknownSetting<'Did you mean unknown.topic.timeout.ms?'>;
  /** @deprecated Did you mean security.protocol? */ readonly securityProtocol?: UnknownSetting<'Did you mean security.protocol?'>;
  /** @deprecated Did you mean sasl.mechanism? */ readonly saslMechanism?: UnknownSetting<'Did you mean sasl.mechanism?'>;
  /** @deprecated Did you mean sasl.username? */ readonly saslUsername?: UnknownSetting<'Did you mean sasl.username?'>;
  /** @deprecated Did you mean sasl.password? */ readonly saslPassword?: UnknownSetting<'Did you mean sasl.password?'>;
  /** @deprecated Did you mean sasl.jaas.config? */ readonly saslJaasConfig?: UnknownSetting<'Did you mean sasl.jaas.config?'>;
  /** @deprecated Did you mean sasl.oauthbearer.token? */ readonly saslOauthbearerToken?: UnknownSetting<'Did you mean sasl.oauthbearer.token?'>;
  /** @deprecated Did you mean sasl.oauthbearer.token.location? */ readonly saslOauthbearerTokenLocation?: UnknownSetting<'Did you mean sasl.oauthbearer.token.location?'>;
  /** @deprecated Did you mean ssl.keystore.type? */ readonly sslKeystoreType?: UnknownSetting<'Did you mean ssl.keystore.type?'>;
  /** @deprecated Did you mean ssl.keystore.location? */ readonly sslKeystoreLocation?: UnknownSetting<'Did you mean ssl.keystore.location?'>;
  /** @deprecated Did you mean ssl.keystore.key.location? */ readonly sslKeystoreKeyLocation?: UnknownSetting<'Did you mean ssl.keystore.key.location?'>;
  /** @deprecated Did you mean ssl.key.password? */ readonly sslKeyPassword?: UnknownSetting<'Did you mean ssl.key.password?'>;
  /** @deprecated Did you mean ssl.truststore.type? */ readonly sslTruststoreType?: UnknownSetting<'Did you mean ssl.truststore.type?'>;
  /** @deprecated Did you mean ssl.truststore.location? */ readonly sslTruststoreLocation?: UnknownSetting<'Did you mean ssl.truststore.location?'>;
  /** @deprecated Did you mean ssl.endpoint.identification.algorithm? */ readonly sslEndpointIdentificationAlgorithm?: UnknownSetting<'Did you mean ssl.endpoint.identification.algorithm?'>;
  /** @deprecated Did you mean ssl.enabled.protocols? */ readonly sslEnabledProtocols?: UnknownSetting<'Did you mean ssl.enabled.protocols?'>;
  /** @deprecated Did you mean socket.connection.setup.timeout.ms? */ readonly connectionTimeout?: UnknownSetting<'Did you mean socket.connection.setup.timeout.ms?'>;
  /** @deprecated Did you mean sasl.mechanism? */ readonly sasl?: UnknownSetting<'Did you mean sasl.mechanism?'>;
  /** @deprecated Did you mean sasl.mechanism? */ readonly 'sasl.mechanisms'?: UnknownSetting<'Did you mean sasl.mechanism?'>;
  /** @deprecated Did you mean sasl.mechanism? */ readonly saslMechanisms?: UnknownSetting<'Did you mean sasl.mechanism?'>;
  /** @deprecated Did you mean request.timeout.ms? */ readonly 'socket.timeout.ms'?: UnknownSetting<'Did you mean request.timeout.ms?'>;
  /** @deprecated Did you mean request.timeout.ms? */ readonly socketTimeoutMs?: UnknownSetting<'Did you mean request.timeout.ms?'>;
  /** @deprecated Did you mean security.protocol? */ readonly ssl?: UnknownSetting<'Did you mean security.protocol?'>;
  /** @deprecated Did you mean ssl.truststore.location? */ readonly 'ssl.ca.location'?: UnknownSetting<'Did you mean ssl.truststore.location?'>;
  /** @deprecated Did you mean ssl.truststore.location? */ readonly sslCaLocation?: UnknownSetting<'Did you mean ssl.truststore.location?'>;
  /** @deprecated Did you mean ssl.keystore.location? */ readonly 'ssl.certificate.location'?: UnknownSetting<'Did you mean ssl.keystore.location?'>;
  /** @deprecated Did you mean ssl.keystore.location? */ readonly sslCertificateLocation?: UnknownSetting<'Did you mean ssl.keystore.location?'>;
  /** @deprecated Did you mean ssl.keystore.key.location? */ readonly 'ssl.key.location'?: UnknownSetting<'Did you mean ssl.keystore.key.location?'>;
  /** @deprecated Did you mean ssl.keystore.key.location? */ readonly sslKeyLocation?: UnknownSetting<'Did you mean ssl.keystore.key.location?'>;
  /** @deprecated Store it in a file and set ssl.keystore.location. */ readonly 'ssl.keystore.certificate.chain'?: UnknownSetting<'Store it in a file and set ssl.keystore.location.'>;
  /** @deprecated Store it in a file and set ssl.keystore.location. */ readonly sslKeystoreCertificateChain?: UnknownSetting<'Store it in a file and set ssl.keystore.location.'>;
  /** @deprecated Store it in a file and set ssl.keystore.key.location. */ readonly 'ssl.keystore.key'?: UnknownSetting<'Store it in a file and set ssl.keystore.key.location.'>;
  /** @deprecated Store it in a file and set ssl.keystore.key.location. */ readonly sslKeystoreKey?: UnknownSetting<'Store it in a file and set ssl.keystore.key.location.'>;
  /** @deprecated PEM key stores have no password; for an encrypted private key, use ssl.key.password. */ readonly 'ssl.keystore.password'?: UnknownSetting<'PEM key stores have no password; for an encrypted private key, use ssl.key.password.'>;
  /** @deprecated PEM key stores have no password; for an encrypted private key, use ssl.key.password. */ readonly sslKeystorePassword?: UnknownSetting<'PEM key stores have no password; for an encrypted private key, use ssl.key.password.'>;
  /** @deprecated Store them in a file and set ssl.truststore.location. */ readonly 'ssl.truststore.certificates'?: UnknownSetting<'Store them in a file and set ssl.truststore.location.'>;
  /** @deprecated Store them in a file and set ssl.truststore.location. */ readonly sslTruststoreCertificates?: UnknownSetting<'Store them in a file and set ssl.truststore.location.'>;
  /** @deprecated PEM trust stores have no password; remove it. */ readonly 'ssl.truststore.password'?: UnknownSetting<'PEM trust stores have no password; remove it.'>;
  /** @deprecated PEM trust stores have no password; remove it. */ readonly sslTruststorePassword?: UnknownSetting<'PEM trust stores have no password; remove it.'>;
  /** @deprecated Use ssl.enabled.protocols. */ readonly 'ssl.protocol'?: UnknownSetting<'Use ssl.enabled.protocols.'>;
  /** @deprecated Use ssl.enabled.protocols. */ readonly sslProtocol?: UnknownSetting<'Use ssl.enabled.protocols.'>;
  /** @deprecated Use the `brokers` option of the client, outside `config`. */ readonly 'bootstrap.servers'?: UnknownSetting<'Use the `brokers` option of the client, outside `config`.'>;
  /** @deprecated Use the `brokers` option of the client, outside `config`. */ readonly bootstrapServers?: UnknownSetting<'Use the `brokers` option of the client, outside `config`.'>;
  /** @deprecated Use the `brokers` option of the client, outside `config`. */ readonly 'metadata.broker.list'?: UnknownSetting<'Use the `brokers` option of the client, outside `config`.'>;
  /** @deprecated Use the `brokers` option of the client, outside `config`. */ readonly metadataBrokerList?: UnknownSetting<'Use the `brokers` option of the client, outside `config`.'>;
  /** @deprecated Use the `brokers` option of the client, outside `config`. */ readonly brokers?: UnknownSetting<'Use the `brokers` option of the client, outside `config`.'>;
}

/** The settings of a producer. */
export interface ProducerConfigOptions extends ClientConfigOptions {
  /** The acknowledgment that the producer waits for: `all` (or `-1`) from every in-sync replica, `1` from the leader only, `0` none. _enum · default `all` · one of `all`, `-1`, `1`, `0`_ */
  readonly acks?: 'all' | '-1' | '1' | '0' | -1 | 1 | 0 | undefined;
  /** Whether the broker detects retried batches, so that each batch is stored once and in order. _boolean · default true, unless acks, retries or max.in.flight.requests.per.connection do not allow it_ */
  readonly 'enable.idempotence'?: boolean | `${boolean}` | undefined;
  /** How long a record is retried while the leader refuses it because fewer than min.insync.replicas are in sync. It then fails with NOT_ENOUGH_REPLICAS, and was not stored. -1: only delivery.timeout.ms applies. _long, ms · default `-1` · at least 0 · Tidemark only_ */
  readonly 'not.enough.replicas.timeout.ms'?: ConfigNumber | undefined;
  /** How long to wait for more records before a batch is sent. A higher value makes larger batches but adds latency. _long, ms · default `5` · at least 0_ */
  readonly 'linger.ms'?: ConfigNumber | undefined;
  /** The size at which a batch is sent immediately. A larger record is sent in a batch of its own. Unless you set it, the batches of an idempotent producer grow up to 512 KiB or 512 records when their partition has no room for more batches in flight. _int, bytes · default `16384` · at least 0_ */
  readonly 'batch.size'?: ConfigNumber | undefined;
  /** The maximum total size of records that are not yet acknowledged. When it is reached, send() blocks for up to max.block.ms. _long, bytes · default `33554432` · at least 1_ */
  readonly 'buffer.memory'?: ConfigNumber | undefined;
  /** How long send() waits for metadata and buffer memory before it fails. _long, ms · default `60000` · at least 0_ */
  readonly 'max.block.ms'?: ConfigNumber | undefined;
  /** The maximum number of unacknowledged batches per partition. With more than 5, the broker cannot detect duplicates. _int · default `5` · at least 1_ */
  readonly 'max.in.flight.requests.per.connection'?: ConfigNumber | undefined;
  /** How often to retry a batch after a temporary failure. delivery.timeout.ms also limits the retries. _int · default `2147483647` · at least 0_ */
  readonly retries?: ConfigNumber | undefined;
  /** The maximum time from send() until a record is acknowledged or fails, including retries. _int, ms · default `120000` · at least 0_ */
  readonly 'delivery.timeout.ms'?: ConfigNumber | undefined;
  /** The maximum size of a request after compression. This also limits the size of a record. Larger batches are split. _int, bytes · default `1048576` · at least 0_ */
  readonly 'max.request.size'?: ConfigNumber | undefined;
  /** The compression of record batches. _enum · default `none` · one of `none`, `gzip`, `snappy`, `lz4`, `zstd`_ */
  readonly 'compression.type'?: 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd' | undefined;
  /** Whether to send fewer records without a key to partitions on slow brokers (KIP-794). _boolean · default `true`_ */
  readonly 'partitioner.adaptive.partitioning.enable'?: boolean | `${boolean}` | undefined;
  /** If a broker accepts no batches for this time although some are waiting, records without a key go to other brokers. 0 disables this. Requires partitioner.adaptive.partitioning.enable. _long, ms · default `0` · at least 0_ */
  readonly 'partitioner.availability.timeout.ms'?: ConfigNumber | undefined;
  /** Enables transactions. A producer replaces earlier producers with the same ID and aborts their open transaction, so each running producer needs an ID of its own. Use the same ID again after a restart. _string · default empty_ */
  readonly 'transactional.id'?: string | undefined;
  /** The first part of transactional.id, which all producers of an application share, such as billing-. A producer with onPreparedTransaction then also decides about prepared transactions that other producers with this prefix have left behind. By default, it decides only about its own. _string · default empty · Tidemark only_ */
  readonly 'transactional.id.prefix'?: string | undefined;
  /** How long a transaction may be open before the brokers abort it, up to their transaction.max.timeout.ms. Consumers with isolation.level=read_committed wait for open transactions. _int, ms · default `60000` · at least 1_ */
  readonly 'transaction.timeout.ms'?: ConfigNumber | undefined;
  /** @deprecated Did you mean enable.idempotence? */ readonly enableIdempotence?: UnknownSetting<'Did you mean enable.idempotence?'>;
  /** @deprecated Did you mean not.enough.replicas.timeout.ms? */ readonly notEnoughReplicasTimeoutMs?: UnknownSetting<'Did you mean not.enough.replicas.timeout.ms?'>;
  /** @deprecated Did you mean not.enough.replicas.timeout.ms? */ readonly notEnoughReplicasTimeout?: UnknownSetting<'Did you mean not.enough.replicas.timeout.ms?'>;
  /** @deprecated Did you mean linger.ms? */ readonly lingerMs?: UnknownSetting<'Did you mean linger.ms?'>;
  /** @deprecated Did you mean linger.ms? */ readonly linger?: UnknownSetting<'Did you mean linger.ms?'>;
  /** @deprecated Did you mean batch.size? */ readonly batchSize?: UnknownSetting<'Did you mean batch.size?'>;
  /** @deprecated Did you mean buffer.memory? */ readonly bufferMemory?: UnknownSetting<'Did you mean buffer.memory?'>;
  /** @deprecated Did you mean max.block.ms? */ readonly maxBlockMs?: UnknownSetting<'Did you mean max.block.ms?'>;
  /** @deprecated Did you mean max.block.ms? */ readonly maxBlock?: UnknownSetting<'Did you mean max.block.ms?'>;
  /** @deprecated Did you mean max.in.flight.requests.per.connection? */ readonly maxInFlightRequestsPerConnection?: UnknownSetting<'Did you mean max.in.flight.requests.per.connection?'>;
  /** @deprecated Did you mean delivery.timeout.ms? */ readonly deliveryTimeoutMs?: UnknownSetting<'Did you mean delivery.timeout.ms?'>;
  /** @deprecated Did you mean delivery.timeout.ms? */ readonly deliveryTimeout?: UnknownSetting<'Did you mean delivery.timeout.ms?'>;
  /** @deprecated Did you mean max.request.size? */ readonly maxRequestSize?: UnknownSetting<'Did you mean max.request.size?'>;
  /** @deprecated Did you mean compression.type? */ readonly compressionType?: UnknownSetting<'Did you mean compression.type?'>;
  /** @deprecated Did you mean partitioner.adaptive.partitioning.enable? */ readonly partitionerAdaptivePartitioningEnable?: UnknownSetting<'Did you mean partitioner.adaptive.partitioning.enable?'>;
  /** @deprecated Did you mean partitioner.availability.timeout.ms? */ readonly partitionerAvailabilityTimeoutMs?: UnknownSetting<'Did you mean partitioner.availability.timeout.ms?'>;
  /** @deprecated Did you mean partitioner.availability.timeout.ms? */ readonly partitionerAvailabilityTimeout?: UnknownSetting<'Did you mean partitioner.availability.timeout.ms?'>;
  /** @deprecated Did you mean transactional.id? */ readonly transactionalId?: UnknownSetting<'Did you mean transactional.id?'>;
  /** @deprecated Did you mean transactional.id.prefix? */ readonly transactionalIdPrefix?: UnknownSetting<'Did you mean transactional.id.prefix?'>;
  /** @deprecated Did you mean transaction.timeout.ms? */ readonly transactionTimeoutMs?: UnknownSetting<'Did you mean transaction.timeout.ms?'>;
  /** @deprecated Did you mean transaction.timeout.ms? */ readonly transactionTimeout?: UnknownSetting<'Did you mean transaction.timeout.ms?'>;
  /** @deprecated Did you mean compression.type? */ readonly 'compression.codec'?: UnknownSetting<'Did you mean compression.type?'>;
  /** @deprecated Did you mean compression.type? */ readonly compressionCodec?: UnknownSetting<'Did you mean compression.type?'>;
  /** @deprecated Did you mean compression.type? */ readonly compression?: UnknownSetting<'Did you mean compression.type?'>;
  /** @deprecated Did you mean enable.idempotence? */ readonly idempotence?: UnknownSetting<'Did you mean enable.idempotence?'>;
  /** @deprecated Did you mean enable.idempotence? */ readonly idempotent?: UnknownSetting<'Did you mean enable.idempotence?'>;
  /** @deprecated Did you mean max.in.flight.requests.per.connection? */ readonly 'max.in.flight'?: UnknownSetting<'Did you mean max.in.flight.requests.per.connection?'>;
  /** @deprecated Did you mean max.in.flight.requests.per.connection? */ readonly maxInFlight?: UnknownSetting<'Did you mean max.in.flight.requests.per.connection?'>;
  /** @deprecated Did you mean max.in.flight.requests.per.connection? */ readonly maxInFlightRequests?: UnknownSetting<'Did you mean max.in.flight.requests.per.connection?'>;
  /** @deprecated Did you mean max.request.size? */ readonly 'message.max.bytes'?: UnknownSetting<'Did you mean max.request.size?'>;
  /** @deprecated Did you mean max.request.size? */ readonly messageMaxBytes?: UnknownSetting<'Did you mean max.request.size?'>;
  /** @deprecated Did you mean retries? */ readonly 'message.send.max.retries'?: UnknownSetting<'Did you mean retries?'>;
  /** @deprecated Did you mean retries? */ readonly messageSendMaxRetries?: UnknownSetting<'Did you mean retries?'>;
  /** @deprecated Did you mean delivery.timeout.ms? */ readonly 'message.timeout.ms'?: UnknownSetting<'Did you mean delivery.timeout.ms?'>;
  /** @deprecated Did you mean delivery.timeout.ms? */ readonly messageTimeoutMs?: UnknownSetting<'Did you mean delivery.timeout.ms?'>;
  /** @deprecated Did you mean buffer.memory? */ readonly 'queue.buffering.max.kbytes'?: UnknownSetting<'Did you mean buffer.memory?'>;
  /** @deprecated Did you mean buffer.memory? */ readonly queueBufferingMaxKbytes?: UnknownSetting<'Did you mean buffer.memory?'>;
  /** @deprecated Did you mean linger.ms? */ readonly 'queue.buffering.max.ms'?: UnknownSetting<'Did you mean linger.ms?'>;
  /** @deprecated Did you mean linger.ms? */ readonly queueBufferingMaxMs?: UnknownSetting<'Did you mean linger.ms?'>;
  /** @deprecated Did you mean acks? */ readonly 'request.required.acks'?: UnknownSetting<'Did you mean acks?'>;
  /** @deprecated Did you mean acks? */ readonly requestRequiredAcks?: UnknownSetting<'Did you mean acks?'>;
  /** @deprecated Use the `keySerializer` option of the client, outside `config`, with a function. */ readonly 'key.serializer'?: UnknownSetting<'Use the `keySerializer` option of the client, outside `config`, with a function.'>;
  /** @deprecated Use the `keySerializer` option of the client, outside `config`, with a function. */ readonly keySerializer?: UnknownSetting<'Use the `keySerializer` option of the client, outside `config`, with a function.'>;
  /** @deprecated Use the `valueSerializer` option of the client, outside `config`, with a function. */ readonly 'value.serializer'?: UnknownSetting<'Use the `valueSerializer` option of the client, outside `config`, with a function.'>;
  /** @deprecated Use the `valueSerializer` option of the client, outside `config`, with a function. */ readonly valueSerializer?: UnknownSetting<'Use the `valueSerializer` option of the client, outside `config`, with a function.'>;
  /** @deprecated Use the `partitioner` option of the client, outside `config`, with a function. */ readonly 'partitioner.class'?: UnknownSetting<'Use the `partitioner` option of the client, outside `config`, with a function.'>;
  /** @deprecated Use the `partitioner` option of the client, outside `config`, with a function. */ readonly partitionerClass?: UnknownSetting<'Use the `partitioner` option of the client, outside `config`, with a function.'>;
  /** @deprecated It belongs to the topic: tidemark topic alter TOPIC --set min.insync.replicas=N */ readonly 'min.insync.replicas'?: UnknownSetting<'It belongs to the topic: tidemark topic alter TOPIC --set min.insync.replicas=N'>;
  /** @deprecated It belongs to the topic: tidemark topic alter TOPIC --set min.insync.replicas=N */ readonly minInsyncReplicas?: UnknownSetting<'It belongs to the topic: tidemark topic alter TOPIC --set min.insync.replicas=N'>;
}

/** The settings of a consumer. */
export interface ConsumerConfigOptions extends ClientConfigOptions {
  /** The minimum amount of data for a fetch response. If less is available, the broker waits for up to fetch.max.wait.ms. _int, bytes · default `1` · at least 0_ */
  readonly 'fetch.min.bytes'?: ConfigNumber | undefined;
  /** How long the broker waits for fetch.min.bytes before it responds. _int, ms · default `500` · at least 0_ */
  readonly 'fetch.max.wait.ms'?: ConfigNumber | undefined;
  /** The maximum size of a fetch response. The first batch is returned even if it is larger. _int, bytes · default `52428800` · at least 1_ */
  readonly 'fetch.max.bytes'?: ConfigNumber | undefined;
  /** The maximum size of the data per partition in a fetch response. The first batch is returned even if it is larger. _int, bytes · default `1048576` · at least 1_ */
  readonly 'max.partition.fetch.bytes'?: ConfigNumber | undefined;
  /** The maximum number of records that one poll() returns. _int · default `500` · at least 1_ */
  readonly 'max.poll.records'?: ConfigNumber | undefined;
  /** Where to start if there is no committed offset, or if it is no longer in the log: `latest` at the end, `earliest` at the beginning, `by_duration:PT1H` at the first record that is at most this old (ISO 8601, KIP-1106), `none` fails. `tidemark consume` starts at the beginning by default. _string · default `latest`_ */
  readonly 'auto.offset.reset'?: string | undefined;
  /** `read_committed` returns only records of committed transactions and records outside of transactions. It stops at the first record of the oldest open transaction. `read_uncommitted` returns all records, including those of aborted transactions. _enum · default `read_uncommitted` · one of `read_uncommitted`, `read_committed`_ */
  readonly 'isolation.level'?: 'read_uncommitted' | 'read_committed' | undefined;
  /** Whether to verify the CRC of each batch before its records are returned. _boolean · default `true`_ */
  readonly 'check.crcs'?: boolean | `${boolean}` | undefined;
  /** How long a call such as a commit or a request for committed offsets may take, including retries. _int, ms · default `60000` · at least 0_ */
  readonly 'default.api.timeout.ms'?: ConfigNumber | undefined;
  /** The consumer group of this consumer. The members of a group share the partitions of the subscribed topics, and the group stores the committed offsets. If empty, the consumer does not use a group. _string · default empty_ */
  readonly 'group.id'?: string | undefined;
  /** Makes the consumer a static member (KIP-345), which can restart within session.timeout.ms without a rebalance. It must be unique in the group. If empty, the consumer is a dynamic member. _string · default empty_ */
  readonly 'group.instance.id'?: string | undefined;
  /** The group protocol. With `consumer` (KIP-848), the coordinator assigns the partitions, and a rebalance interrupts only the partitions that move. The brokers then define the timeouts (group.consumer.session.timeout.ms and group.consumer.heartbeat.interval.ms), and group.remote.assignor replaces partition.assignment.strategy. The settings session.timeout.ms, heartbeat.interval.ms and partition.assignment.strategy are accepted only with `classic`. _enum · default `consumer` · one of `classic`, `consumer`_ */
  readonly 'group.protocol'?: 'classic' | 'consumer' | undefined;
  /** The assignor of the coordinator if group.protocol is `consumer`. If the members disagree, the group uses the one that most of them name. If empty, the brokers choose. _enum · default empty · one of ``, `uniform`, `range`_ */
  readonly 'group.remote.assignor'?: '' | 'uniform' | 'range' | undefined;
  /** The location of this consumer, like broker.rack. It reads from an in-sync replica in this rack if there is one, and from any replica while a partition has no leader. If group.protocol is `consumer`, the assignor `uniform` prefers partitions with a replica in this rack. _string · default empty_ */
  readonly 'client.rack'?: string | undefined;
  /** If the coordinator receives no heartbeat from a member for this time, it reassigns the member’s partitions. It must be between group.min.session.timeout.ms and group.max.session.timeout.ms of the brokers. _int, ms · default `45000` · at least 1_ */
  readonly 'session.timeout.ms'?: ConfigNumber | undefined;
  /** How often a member sends a heartbeat to the coordinator. The response also tells the member about rebalances. _int, ms · default `3000` · at least 1_ */
  readonly 'heartbeat.interval.ms'?: ConfigNumber | undefined;
  /** The maximum time between two polls. An application that takes longer to process its records loses its partitions. This is also how long a rebalance waits for the member. _int, ms · default `300000` · at least 1_ */
  readonly 'max.poll.interval.ms'?: ConfigNumber | undefined;
  /** The supported assignment strategies, in order of preference. The group uses one that all members support. With only cooperative-sticky, a rebalance revokes only the partitions that move (KIP-429). With any other strategy in the list, all members stop consuming during a rebalance. _list · default `range,cooperative-sticky` · any of `range`, `roundrobin`, `sticky`, `cooperative-sticky`_ */
  readonly 'partition.assignment.strategy'?:
    | ConfigList<'range' | 'roundrobin' | 'sticky' | 'cooperative-sticky'>
    | undefined;
  /** Whether a group member commits the offsets of processed records automatically: every auto.commit.interval.ms, before it gives up partitions, and when it is closed. _boolean · default `true`_ */
  readonly 'enable.auto.commit'?: boolean | `${boolean}` | undefined;
  /** How often offsets are committed if enable.auto.commit is true. _int, ms · default `5000` · at least 1_ */
  readonly 'auto.commit.interval.ms'?: ConfigNumber | undefined;
  /** @deprecated Did you mean fetch.min.bytes? */ readonly fetchMinBytes?: UnknownSetting<'Did you mean fetch.min.bytes?'>;
  /** @deprecated Did you mean fetch.max.wait.ms? */ readonly fetchMaxWaitMs?: UnknownSetting<'Did you mean fetch.max.wait.ms?'>;
  /** @deprecated Did you mean fetch.max.wait.ms? */ readonly fetchMaxWait?: UnknownSetting<'Did you mean fetch.max.wait.ms?'>;
  /** @deprecated Did you mean fetch.max.bytes? */ readonly fetchMaxBytes?: UnknownSetting<'Did you mean fetch.max.bytes?'>;
  /** @deprecated Did you mean max.partition.fetch.bytes? */ readonly maxPartitionFetchBytes?: UnknownSetting<'Did you mean max.partition.fetch.bytes?'>;
  /** @deprecated Did you mean max.poll.records? */ readonly maxPollRecords?: UnknownSetting<'Did you mean max.poll.records?'>;
  /** @deprecated Did you mean auto.offset.reset? */ readonly autoOffsetReset?: UnknownSetting<'Did you mean auto.offset.reset?'>;
  /** @deprecated Did you mean isolation.level? */ readonly isolationLevel?: UnknownSetting<'Did you mean isolation.level?'>;
  /** @deprecated Did you mean check.crcs? */ readonly checkCrcs?: UnknownSetting<'Did you mean check.crcs?'>;
  /** @deprecated Did you mean default.api.timeout.ms? */ readonly defaultApiTimeoutMs?: UnknownSetting<'Did you mean default.api.timeout.ms?'>;
  /** @deprecated Did you mean default.api.timeout.ms? */ readonly defaultApiTimeout?: UnknownSetting<'Did you mean default.api.timeout.ms?'>;
  /** @deprecated Did you mean group.id? */ readonly groupId?: UnknownSetting<'Did you mean group.id?'>;
  /** @deprecated Did you mean group.instance.id? */ readonly groupInstanceId?: UnknownSetting<'Did you mean group.instance.id?'>;
  /** @deprecated Did you mean group.protocol? */ readonly groupProtocol?: UnknownSetting<'Did you mean group.protocol?'>;
  /** @deprecated Did you mean group.remote.assignor? */ readonly groupRemoteAssignor?: UnknownSetting<'Did you mean group.remote.assignor?'>;
  /** @deprecated Did you mean client.rack? */ readonly clientRack?: UnknownSetting<'Did you mean client.rack?'>;
  /** @deprecated Did you mean session.timeout.ms? */ readonly sessionTimeoutMs?: UnknownSetting<'Did you mean session.timeout.ms?'>;
  /** @deprecated Did you mean session.timeout.ms? */ readonly sessionTimeout?: UnknownSetting<'Did you mean session.timeout.ms?'>;
  /** @deprecated Did you mean heartbeat.interval.ms? */ readonly heartbeatIntervalMs?: UnknownSetting<'Did you mean heartbeat.interval.ms?'>;
  /** @deprecated Did you mean heartbeat.interval.ms? */ readonly heartbeatInterval?: UnknownSetting<'Did you mean heartbeat.interval.ms?'>;
  /** @deprecated Did you mean max.poll.interval.ms? */ readonly maxPollIntervalMs?: UnknownSetting<'Did you mean max.poll.interval.ms?'>;
  /** @deprecated Did you mean max.poll.interval.ms? */ readonly maxPollInterval?: UnknownSetting<'Did you mean max.poll.interval.ms?'>;
  /** @deprecated Did you mean partition.assignment.strategy? */ readonly partitionAssignmentStrategy?: UnknownSetting<'Did you mean partition.assignment.strategy?'>;
  /** @deprecated Did you mean enable.auto.commit? */ readonly enableAutoCommit?: UnknownSetting<'Did you mean enable.auto.commit?'>;
  /** @deprecated Did you mean auto.commit.interval.ms? */ readonly autoCommitIntervalMs?: UnknownSetting<'Did you mean auto.commit.interval.ms?'>;
  /** @deprecated Did you mean auto.commit.interval.ms? */ readonly autoCommitInterval?: UnknownSetting<'Did you mean auto.commit.interval.ms?'>;
  /** @deprecated Did you mean enable.auto.commit? */ readonly autoCommit?: UnknownSetting<'Did you mean enable.auto.commit?'>;
  /** @deprecated Did you mean max.partition.fetch.bytes? */ readonly 'fetch.message.max.bytes'?: UnknownSetting<'Did you mean max.partition.fetch.bytes?'>;
  /** @deprecated Did you mean max.partition.fetch.bytes? */ readonly fetchMessageMaxBytes?: UnknownSetting<'Did you mean max.partition.fetch.bytes?'>;
  /** @deprecated Did you mean fetch.max.wait.ms? */ readonly 'fetch.wait.max.ms'?: UnknownSetting<'Did you mean fetch.max.wait.ms?'>;
  /** @deprecated Did you mean fetch.max.wait.ms? */ readonly fetchWaitMaxMs?: UnknownSetting<'Did you mean fetch.max.wait.ms?'>;
  /** @deprecated Did you mean auto.offset.reset? */ readonly fromBeginning?: UnknownSetting<'Did you mean auto.offset.reset?'>;
  /** @deprecated Did you mean fetch.max.bytes? */ readonly maxBytes?: UnknownSetting<'Did you mean fetch.max.bytes?'>;
  /** @deprecated Did you mean max.partition.fetch.bytes? */ readonly maxBytesPerPartition?: UnknownSetting<'Did you mean max.partition.fetch.bytes?'>;
  /** @deprecated Did you mean fetch.max.wait.ms? */ readonly maxWaitTimeInMs?: UnknownSetting<'Did you mean fetch.max.wait.ms?'>;
  /** @deprecated Did you mean fetch.min.bytes? */ readonly minBytes?: UnknownSetting<'Did you mean fetch.min.bytes?'>;
  /** @deprecated Did you mean partition.assignment.strategy? */ readonly partitionAssigners?: UnknownSetting<'Did you mean partition.assignment.strategy?'>;
  /** @deprecated Did you mean max.poll.interval.ms? */ readonly rebalanceTimeout?: UnknownSetting<'Did you mean max.poll.interval.ms?'>;
  /** @deprecated Use the `keyDeserializer` option of the client, outside `config`, with a function. */ readonly 'key.deserializer'?: UnknownSetting<'Use the `keyDeserializer` option of the client, outside `config`, with a function.'>;
  /** @deprecated Use the `keyDeserializer` option of the client, outside `config`, with a function. */ readonly keyDeserializer?: UnknownSetting<'Use the `keyDeserializer` option of the client, outside `config`, with a function.'>;
  /** @deprecated Use the `valueDeserializer` option of the client, outside `config`, with a function. */ readonly 'value.deserializer'?: UnknownSetting<'Use the `valueDeserializer` option of the client, outside `config`, with a function.'>;
  /** @deprecated Use the `valueDeserializer` option of the client, outside `config`, with a function. */ readonly valueDeserializer?: UnknownSetting<'Use the `valueDeserializer` option of the client, outside `config`, with a function.'>;
}

/** The settings of a share consumer. */
export interface ShareConsumerConfigOptions extends ClientConfigOptions {
  /** How many records the consumer fetches ahead of the application, divided among the brokers. These records are locked, so other consumers cannot get them. Use a low value if a job takes long. _int · default `500` · at least 1_ */
  readonly 'max.poll.records'?: ConfigNumber | undefined;
  /** Whether the last batch may exceed max.poll.records. `batch_optimized` delivers batches as a whole, as far as possible. `record_limit` never exceeds the limit, which then includes records that the application processes. It transfers a batch again for each of its parts. _enum · default `batch_optimized` · one of `batch_optimized`, `record_limit`_ */
  readonly 'share.acquire.mode'?: 'batch_optimized' | 'record_limit' | undefined;
  /** The maximum size of the batches that the consumer fetches ahead of the application, divided among the brokers. The first batch is returned even if it is larger. _int, bytes · default `52428800` · at least 1_ */
  readonly 'fetch.max.bytes'?: ConfigNumber | undefined;
  /** How long the broker waits for a record before it responds. Closing the consumer can take as long. _int, ms · default `500` · at least 0_ */
  readonly 'fetch.max.wait.ms'?: ConfigNumber | undefined;
  /** @deprecated Did you mean max.poll.records? */ readonly maxPollRecords?: UnknownSetting<'Did you mean max.poll.records?'>;
  /** @deprecated Did you mean share.acquire.mode? */ readonly shareAcquireMode?: UnknownSetting<'Did you mean share.acquire.mode?'>;
  /** @deprecated Did you mean fetch.max.bytes? */ readonly fetchMaxBytes?: UnknownSetting<'Did you mean fetch.max.bytes?'>;
  /** @deprecated Did you mean fetch.max.wait.ms? */ readonly fetchMaxWaitMs?: UnknownSetting<'Did you mean fetch.max.wait.ms?'>;
  /** @deprecated Did you mean fetch.max.wait.ms? */ readonly fetchMaxWait?: UnknownSetting<'Did you mean fetch.max.wait.ms?'>;
  /** @deprecated Did you mean fetch.max.wait.ms? */ readonly 'fetch.wait.max.ms'?: UnknownSetting<'Did you mean fetch.max.wait.ms?'>;
  /** @deprecated Did you mean fetch.max.wait.ms? */ readonly fetchWaitMaxMs?: UnknownSetting<'Did you mean fetch.max.wait.ms?'>;
  /** @deprecated Did you mean fetch.max.bytes? */ readonly maxBytes?: UnknownSetting<'Did you mean fetch.max.bytes?'>;
  /** @deprecated Did you mean fetch.max.wait.ms? */ readonly maxWaitTimeInMs?: UnknownSetting<'Did you mean fetch.max.wait.ms?'>;
  /** @deprecated Set share.session.timeout.ms for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.session.timeout.ms'?: UnknownSetting<'Set share.session.timeout.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.session.timeout.ms for the group, with `tidemark group alter GROUP --set`. */ readonly shareSessionTimeoutMs?: UnknownSetting<'Set share.session.timeout.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.heartbeat.interval.ms for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.heartbeat.interval.ms'?: UnknownSetting<'Set share.heartbeat.interval.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.heartbeat.interval.ms for the group, with `tidemark group alter GROUP --set`. */ readonly shareHeartbeatIntervalMs?: UnknownSetting<'Set share.heartbeat.interval.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.record.lock.duration.ms for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.record.lock.duration.ms'?: UnknownSetting<'Set share.record.lock.duration.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.record.lock.duration.ms for the group, with `tidemark group alter GROUP --set`. */ readonly shareRecordLockDurationMs?: UnknownSetting<'Set share.record.lock.duration.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.delivery.count.limit for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.delivery.count.limit'?: UnknownSetting<'Set share.delivery.count.limit for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.delivery.count.limit for the group, with `tidemark group alter GROUP --set`. */ readonly shareDeliveryCountLimit?: UnknownSetting<'Set share.delivery.count.limit for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.partition.max.record.locks for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.partition.max.record.locks'?: UnknownSetting<'Set share.partition.max.record.locks for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.partition.max.record.locks for the group, with `tidemark group alter GROUP --set`. */ readonly sharePartitionMaxRecordLocks?: UnknownSetting<'Set share.partition.max.record.locks for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.auto.offset.reset for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.auto.offset.reset'?: UnknownSetting<'Set share.auto.offset.reset for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.auto.offset.reset for the group, with `tidemark group alter GROUP --set`. */ readonly shareAutoOffsetReset?: UnknownSetting<'Set share.auto.offset.reset for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.isolation.level for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.isolation.level'?: UnknownSetting<'Set share.isolation.level for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.isolation.level for the group, with `tidemark group alter GROUP --set`. */ readonly shareIsolationLevel?: UnknownSetting<'Set share.isolation.level for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.renew.acknowledge.enable for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.renew.acknowledge.enable'?: UnknownSetting<'Set share.renew.acknowledge.enable for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.renew.acknowledge.enable for the group, with `tidemark group alter GROUP --set`. */ readonly shareRenewAcknowledgeEnable?: UnknownSetting<'Set share.renew.acknowledge.enable for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set errors.deadletterqueue.topic.name for the group, with `tidemark group alter GROUP --set`. */ readonly 'errors.deadletterqueue.topic.name'?: UnknownSetting<'Set errors.deadletterqueue.topic.name for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set errors.deadletterqueue.topic.name for the group, with `tidemark group alter GROUP --set`. */ readonly errorsDeadletterqueueTopicName?: UnknownSetting<'Set errors.deadletterqueue.topic.name for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.filter.selector for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.filter.selector'?: UnknownSetting<'Set share.filter.selector for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.filter.selector for the group, with `tidemark group alter GROUP --set`. */ readonly shareFilterSelector?: UnknownSetting<'Set share.filter.selector for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.filter.tags for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.filter.tags'?: UnknownSetting<'Set share.filter.tags for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.filter.tags for the group, with `tidemark group alter GROUP --set`. */ readonly shareFilterTags?: UnknownSetting<'Set share.filter.tags for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.order for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.order'?: UnknownSetting<'Set share.order for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.order for the group, with `tidemark group alter GROUP --set`. */ readonly shareOrder?: UnknownSetting<'Set share.order for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.expiration.enable for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.expiration.enable'?: UnknownSetting<'Set share.expiration.enable for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.expiration.enable for the group, with `tidemark group alter GROUP --set`. */ readonly shareExpirationEnable?: UnknownSetting<'Set share.expiration.enable for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.record.ttl.ms for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.record.ttl.ms'?: UnknownSetting<'Set share.record.ttl.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.record.ttl.ms for the group, with `tidemark group alter GROUP --set`. */ readonly shareRecordTtlMs?: UnknownSetting<'Set share.record.ttl.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.deduplication.window.ms for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.deduplication.window.ms'?: UnknownSetting<'Set share.deduplication.window.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.deduplication.window.ms for the group, with `tidemark group alter GROUP --set`. */ readonly shareDeduplicationWindowMs?: UnknownSetting<'Set share.deduplication.window.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.finished.retention.ms for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.finished.retention.ms'?: UnknownSetting<'Set share.finished.retention.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.finished.retention.ms for the group, with `tidemark group alter GROUP --set`. */ readonly shareFinishedRetentionMs?: UnknownSetting<'Set share.finished.retention.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.finished.retention.bytes for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.finished.retention.bytes'?: UnknownSetting<'Set share.finished.retention.bytes for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.finished.retention.bytes for the group, with `tidemark group alter GROUP --set`. */ readonly shareFinishedRetentionBytes?: UnknownSetting<'Set share.finished.retention.bytes for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.priority.enable for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.priority.enable'?: UnknownSetting<'Set share.priority.enable for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.priority.enable for the group, with `tidemark group alter GROUP --set`. */ readonly sharePriorityEnable?: UnknownSetting<'Set share.priority.enable for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.priority.aging.ms for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.priority.aging.ms'?: UnknownSetting<'Set share.priority.aging.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.priority.aging.ms for the group, with `tidemark group alter GROUP --set`. */ readonly sharePriorityAgingMs?: UnknownSetting<'Set share.priority.aging.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.paused for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.paused'?: UnknownSetting<'Set share.paused for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.paused for the group, with `tidemark group alter GROUP --set`. */ readonly sharePaused?: UnknownSetting<'Set share.paused for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.max.active.records for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.max.active.records'?: UnknownSetting<'Set share.max.active.records for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.max.active.records for the group, with `tidemark group alter GROUP --set`. */ readonly shareMaxActiveRecords?: UnknownSetting<'Set share.max.active.records for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.rate.limit.max for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.rate.limit.max'?: UnknownSetting<'Set share.rate.limit.max for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.rate.limit.max for the group, with `tidemark group alter GROUP --set`. */ readonly shareRateLimitMax?: UnknownSetting<'Set share.rate.limit.max for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.rate.limit.window.ms for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.rate.limit.window.ms'?: UnknownSetting<'Set share.rate.limit.window.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.rate.limit.window.ms for the group, with `tidemark group alter GROUP --set`. */ readonly shareRateLimitWindowMs?: UnknownSetting<'Set share.rate.limit.window.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.backlog.max.records for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.backlog.max.records'?: UnknownSetting<'Set share.backlog.max.records for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.backlog.max.records for the group, with `tidemark group alter GROUP --set`. */ readonly shareBacklogMaxRecords?: UnknownSetting<'Set share.backlog.max.records for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.backlog.max.bytes for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.backlog.max.bytes'?: UnknownSetting<'Set share.backlog.max.bytes for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.backlog.max.bytes for the group, with `tidemark group alter GROUP --set`. */ readonly shareBacklogMaxBytes?: UnknownSetting<'Set share.backlog.max.bytes for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.backlog.overflow for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.backlog.overflow'?: UnknownSetting<'Set share.backlog.overflow for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.backlog.overflow for the group, with `tidemark group alter GROUP --set`. */ readonly shareBacklogOverflow?: UnknownSetting<'Set share.backlog.overflow for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.retry.delays for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.retry.delays'?: UnknownSetting<'Set share.retry.delays for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.retry.delays for the group, with `tidemark group alter GROUP --set`. */ readonly shareRetryDelays?: UnknownSetting<'Set share.retry.delays for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.retry.backoff.ms for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.retry.backoff.ms'?: UnknownSetting<'Set share.retry.backoff.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.retry.backoff.ms for the group, with `tidemark group alter GROUP --set`. */ readonly shareRetryBackoffMs?: UnknownSetting<'Set share.retry.backoff.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.retry.backoff.max.ms for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.retry.backoff.max.ms'?: UnknownSetting<'Set share.retry.backoff.max.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.retry.backoff.max.ms for the group, with `tidemark group alter GROUP --set`. */ readonly shareRetryBackoffMaxMs?: UnknownSetting<'Set share.retry.backoff.max.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.retry.jitter for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.retry.jitter'?: UnknownSetting<'Set share.retry.jitter for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.retry.jitter for the group, with `tidemark group alter GROUP --set`. */ readonly shareRetryJitter?: UnknownSetting<'Set share.retry.jitter for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.assignment.interval.ms for the group, with `tidemark group alter GROUP --set`. */ readonly 'share.assignment.interval.ms'?: UnknownSetting<'Set share.assignment.interval.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.assignment.interval.ms for the group, with `tidemark group alter GROUP --set`. */ readonly shareAssignmentIntervalMs?: UnknownSetting<'Set share.assignment.interval.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set streams.assignment.interval.ms for the group, with `tidemark group alter GROUP --set`. */ readonly 'streams.assignment.interval.ms'?: UnknownSetting<'Set streams.assignment.interval.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set streams.assignment.interval.ms for the group, with `tidemark group alter GROUP --set`. */ readonly streamsAssignmentIntervalMs?: UnknownSetting<'Set streams.assignment.interval.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set streams.heartbeat.interval.ms for the group, with `tidemark group alter GROUP --set`. */ readonly 'streams.heartbeat.interval.ms'?: UnknownSetting<'Set streams.heartbeat.interval.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set streams.heartbeat.interval.ms for the group, with `tidemark group alter GROUP --set`. */ readonly streamsHeartbeatIntervalMs?: UnknownSetting<'Set streams.heartbeat.interval.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set streams.initial.rebalance.delay.ms for the group, with `tidemark group alter GROUP --set`. */ readonly 'streams.initial.rebalance.delay.ms'?: UnknownSetting<'Set streams.initial.rebalance.delay.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set streams.initial.rebalance.delay.ms for the group, with `tidemark group alter GROUP --set`. */ readonly streamsInitialRebalanceDelayMs?: UnknownSetting<'Set streams.initial.rebalance.delay.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set streams.num.standby.replicas for the group, with `tidemark group alter GROUP --set`. */ readonly 'streams.num.standby.replicas'?: UnknownSetting<'Set streams.num.standby.replicas for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set streams.num.standby.replicas for the group, with `tidemark group alter GROUP --set`. */ readonly streamsNumStandbyReplicas?: UnknownSetting<'Set streams.num.standby.replicas for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set streams.session.timeout.ms for the group, with `tidemark group alter GROUP --set`. */ readonly 'streams.session.timeout.ms'?: UnknownSetting<'Set streams.session.timeout.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set streams.session.timeout.ms for the group, with `tidemark group alter GROUP --set`. */ readonly streamsSessionTimeoutMs?: UnknownSetting<'Set streams.session.timeout.ms for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.auto.offset.reset for the group, with `tidemark group alter GROUP --set`. */ readonly 'auto.offset.reset'?: UnknownSetting<'Set share.auto.offset.reset for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.auto.offset.reset for the group, with `tidemark group alter GROUP --set`. */ readonly autoOffsetReset?: UnknownSetting<'Set share.auto.offset.reset for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.isolation.level for the group, with `tidemark group alter GROUP --set`. */ readonly 'isolation.level'?: UnknownSetting<'Set share.isolation.level for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Set share.isolation.level for the group, with `tidemark group alter GROUP --set`. */ readonly isolationLevel?: UnknownSetting<'Set share.isolation.level for the group, with `tidemark group alter GROUP --set`.'>;
  /** @deprecated Use the `groupId` option of the consumer, outside `config`. */ readonly 'group.id'?: UnknownSetting<'Use the `groupId` option of the consumer, outside `config`.'>;
  /** @deprecated Use the `groupId` option of the consumer, outside `config`. */ readonly groupId?: UnknownSetting<'Use the `groupId` option of the consumer, outside `config`.'>;
}

/** The settings of an admin client. */
export interface AdminConfigOptions extends ClientConfigOptions {
  /** How long a call of the admin client may take, including retries. _int, ms · default `60000` · at least 0_ */
  readonly 'default.api.timeout.ms'?: ConfigNumber | undefined;
  /** @deprecated Did you mean default.api.timeout.ms? */ readonly defaultApiTimeoutMs?: UnknownSetting<'Did you mean default.api.timeout.ms?'>;
  /** @deprecated Did you mean default.api.timeout.ms? */ readonly defaultApiTimeout?: UnknownSetting<'Did you mean default.api.timeout.ms?'>;
}
