// The broker settings of Kafka 4.3 that Tidemark does not implement. Settings that only tune Kafka are
// ignored. The others are accepted only with values that describe what Tidemark does anyway, such as Kafka's
// defaults. Contract: nothing that affects security or durability is ignored.

import { string, type ConfigSpec } from '../descriptor.ts';
import { unsupportedTlsHints } from '../security/tls-configs.ts';
import { ignoredKafkaSettings } from './kafka-ignored-settings.ts';

const NO_PLUGINS = 'Java plugins are not supported; remove it.';
const PLATFORM_TLS = 'TLS is that of Node.js; remove it.';

/**
 * The values that describe what Tidemark does, and the remedy for all others. An empty value is always
 * accepted.
 */
const fixed: Readonly<Record<string, readonly [accepted: RegExp | undefined, remedy: string]>> = {
  'alter.config.policy.class.name': [undefined, NO_PLUGINS],
  'client.quota.callback.class': [undefined, NO_PLUGINS],
  'config.providers': [undefined, 'Remove it, and pass secrets in variables with the suffix _FILE.'],
  'controller.quorum.auto.join.enable': [
    /^false$/i,
    'New controllers join as observers; make them voters with `tidemark quorum add-voter`.',
  ],
  'cordoned.log.dirs': [undefined, 'Use `tidemark broker drain`.'],
  'create.topic.policy.class.name': [undefined, NO_PLUGINS],
  'delegation.token.secret.key': [undefined, 'There are no delegation tokens; remove it.'],
  'group.consumer.assignors': [
    /^(uniform|range)( *, *(uniform|range))*$/,
    'Only the built-in assignors uniform and range exist.',
  ],
  'group.share.assignors': [/^simple$/, NO_PLUGINS],
  'group.share.persister.class.name': [/\.DefaultStatePersister$/, NO_PLUGINS],
  'kafka.metrics.reporters': [undefined, 'Remove it; the HTTP listener serves metrics for Prometheus.'],
  'max.connection.creation.rate': [
    /^2147483647$/,
    'Use the quota connection_creation_rate (docs/operations/security.md).',
  ],
  'max.connections.per.ip.overrides': [
    undefined,
    'max.connections.per.ip applies to all addresses; remove it.',
  ],
  'metadata.log.dir': [undefined, 'The metadata log is in log.dirs; remove it.'],
  'metric.reporters': [/\.JmxReporter$/, 'Remove it; the HTTP listener serves metrics for Prometheus.'],
  'principal.builder.class': [/\.DefaultKafkaPrincipalBuilder$/, 'Use ssl.principal.mapping.rules.'],
  // The options of the SCRAM module are the credentials between brokers, which use certificates here.
  'sasl.jaas.config': [
    /^[\w.]+\.(ScramLoginModule\s+required\b[^;]*|OAuthBearerLoginModule\s+required\s*);$/,
    'Remove it, and create users with `tidemark user create` (docs/operations/security.md).',
  ],
  'sasl.oauthbearer.jwt.validator.class': [/\.(Default|Broker)JwtValidator$/, NO_PLUGINS],
  'sasl.server.callback.handler.class': [/\.OAuthBearerValidatorCallbackHandler$/, NO_PLUGINS],
  'security.providers': [undefined, NO_PLUGINS],
  'ssl.cipher.suites': [undefined, 'Remove it, and set --tls-cipher-list in NODE_OPTIONS.'],
  'ssl.engine.factory.class': [undefined, NO_PLUGINS],
  'ssl.keymanager.algorithm': [/^(SunX509|PKIX)$/, PLATFORM_TLS],
  'ssl.protocol': [/^TLS(v1\.[23])?$/, 'Use ssl.enabled.protocols.'],
  'ssl.provider': [undefined, PLATFORM_TLS],
  'ssl.secure.random.implementation': [undefined, PLATFORM_TLS],
  'ssl.trustmanager.algorithm': [/^(SunX509|PKIX)$/, PLATFORM_TLS],
  'unstable.api.versions.enable': [/^false$/i, 'There are no unstable versions; remove it.'],
  'unstable.feature.versions.enable': [/^false$/i, 'There are no unstable versions; remove it.'],
};

/** Kafka also accepts settings for one listener, and some for one of its SASL mechanisms (KIP-103). */
const LISTENER_PREFIX = /^listener\.name\.[a-z0-9_-]+\.((plain|gssapi|oauthbearer|scram[.-]sha[.-]\d+)\.)?/;
/** Matches the settings that Tidemark supports only for the whole node, not with a listener prefix. */
const NOT_PER_LISTENER = /^(sasl\.|connections\.max\.reauth\.ms$|max\.connections$)/;

function ignoredSpec(name: string, ignored: string, rest: Pick<ConfigSpec, 'dynamic' | 'check'>): ConfigSpec {
  const sensitive = /password|secret|passphrase|jaas|\.key$/.test(name);
  return string('', {
    ...rest,
    ignored,
    sensitive,
    doc: `Accepted for compatibility with Kafka, without effect. ${ignored}`,
  });
}

function fixedSpec(name: string, accepted: RegExp | undefined, remedy: string): ConfigSpec {
  return ignoredSpec(name, 'Tidemark needs no setting for this value.', {
    dynamic: false,
    check: (value) =>
      value === '' || accepted?.test(value as string) === true
        ? undefined
        : { cause: 'is not supported', remedy },
  });
}

/**
 * Returns the spec of a Kafka setting that is not in the table of broker settings. Undefined for other names.
 */
export function kafkaSpecOf(prefixed: string): ConfigSpec | undefined {
  const name = prefixed.replace(LISTENER_PREFIX, '');
  const reason = ignoredKafkaSettings.get(name);
  // SASL settings cannot be set at run time, because they can contain secrets, which must not be stored in
  // the metadata.
  if (reason !== undefined) return ignoredSpec(name, reason, { dynamic: !name.startsWith('sasl.') });
  if (Object.hasOwn(fixed, name)) return fixedSpec(name, ...fixed[name]!);
  if (Object.hasOwn(unsupportedTlsHints, name)) return fixedSpec(name, undefined, unsupportedTlsHints[name]!);
  if (name === prefixed || !NOT_PER_LISTENER.test(name)) return undefined;
  return fixedSpec(name, undefined, `Set ${name} for all listeners.`);
}
