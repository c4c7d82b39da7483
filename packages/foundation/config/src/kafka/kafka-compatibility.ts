// Lets a node start with a configuration that was written for Kafka.

import type { BrokerConfig, BrokerSpecs } from '../broker/broker-configs.ts';
import { brokerListeners, isKafkaConfig } from '../broker/broker-listeners.ts';
import type { KafkaCompatibility, ConfigKeys, RawSetting } from '../config.ts';
import { isSasl, isTls, type SecurityProtocol } from '../security/security-protocol.ts';
import { listenerProtocol } from '../security/security-rules.ts';
import { formatConfigValue } from '../value.ts';
import { aliasedSettings } from './kafka-aliases.ts';
import { kafkaVariables } from './kafka-environment.ts';

/** The ID that the `apache/kafka` image gives a cluster without `CLUSTER_ID`. */
const IMAGE_CLUSTER_ID = '5L6g3nShT-eMCtK--X86sw';

/**
 * The cluster ID for a new log directory, or an empty string if there is none. Kafka gets the ID when the
 * directory is formatted, so its configurations have none. All nodes then use the same default.
 */
export function initialClusterId(config: BrokerConfig): string {
  return config.get('cluster.id') || (isKafkaConfig(config) ? IMAGE_CLUSTER_ID : '');
}

/** Kafka's defaults of some settings are not valid here. They are ignored where that is harmless. */
function tolerates({ name, value }: RawSetting, config: BrokerConfig): string | undefined {
  const isUsed = (feature: (protocol: SecurityProtocol) => boolean): boolean =>
    brokerListeners(config).some((listener) => feature(listenerProtocol(config, listener.name)));
  switch (`${name}=${formatConfigValue(value).trim()}`) {
    case 'group.coordinator.append.linger.ms=-1':
      return 'The default applies, which delays writes only while others are in progress.';
    case 'sasl.enabled.mechanisms=GSSAPI':
      return isUsed(isSasl) ? undefined : 'No listener uses SASL.';
    case 'ssl.keystore.type=JKS':
    case 'ssl.truststore.type=JKS':
      return isUsed(isTls) ? undefined : 'No listener uses TLS.';
    default:
      return undefined;
  }
}

export function kafkaCompatibility(table: ConfigKeys): KafkaCompatibility<BrokerSpecs> {
  return {
    variables: (environment) => kafkaVariables(table, environment),
    tolerates,
    // A Kafka configuration may repeat a setting, because scripts append their settings to Kafka's example
    // file.
    allowsDuplicates: isKafkaConfig,
    implied: aliasedSettings,
  };
}
