// Authentication and TLS settings of clients. The names are Kafka's, so that an existing `client.properties`
// works.

import { scramMechanisms } from '@tidemark/core';
import type { ConfigRule } from '../config.ts';
import { oneOf, password, string } from '../descriptor.ts';
import { isSasl, isTls, securityProtocols } from '../security/security-protocol.ts';
import { unsupportedTlsHints, tlsSpecs } from '../security/tls-configs.ts';

const scope = 'client';

const badJaas = {
  cause: 'has no user name and password',
  remedy: 'Use ScramLoginModule required username="..." password="...";',
};

/**
 * Returns the credentials in a JAAS line, or undefined if it is invalid. Quotes and backslashes in values are
 * escaped with a backslash.
 */
function jaasLogin(line: string): { readonly user: string; readonly password: string } | undefined {
  const valueOf = (name: string): string | undefined =>
    new RegExp(`\\b${name}\\s*=\\s*"((?:[^"\\\\]|\\\\.)*)"`).exec(line)?.[1]?.replaceAll(/\\(.)/g, '$1');
  const user = valueOf('username');
  const secret = valueOf('password');
  if (user === undefined || secret === undefined || !/\bScramLoginModule\s+required\b/.test(line))
    return undefined;
  return { user, password: secret };
}

/**
 * Returns the user name and password from `sasl.jaas.config`, or else from `sasl.username` and
 * `sasl.password`.
 */
export function saslLogin(config: {
  get(name: 'sasl.jaas.config' | 'sasl.username' | 'sasl.password'): string;
}): {
  readonly user: string;
  readonly password: string;
} {
  const jaas = config.get('sasl.jaas.config');
  const reported = jaas === '' ? undefined : jaasLogin(jaas);
  return reported ?? { user: config.get('sasl.username'), password: config.get('sasl.password') };
}

export const clientSecuritySpecs = {
  'security.protocol': oneOf(securityProtocols, 'PLAINTEXT', {
    scope,
    doc: 'The security protocol of the brokers’ listener: PLAINTEXT, SSL (TLS), SASL_PLAINTEXT or SASL_SSL. The SASL protocols require a user name and a password, or a token.',
  }),
  'sasl.mechanism': oneOf([...scramMechanisms, 'OAUTHBEARER'], 'SCRAM-SHA-256', {
    scope,
    doc: 'The mechanism to authenticate with. SCRAM never sends the password itself. OAUTHBEARER sends a JWT of an identity provider.',
  }),
  'sasl.username': string('', { scope, own: true, doc: 'The user name for SASL authentication.' }),
  'sasl.password': password('', { scope, own: true, doc: 'The password for SASL authentication.' }),
  'sasl.jaas.config': password('', {
    scope,
    check: (value) => (value === '' || jaasLogin(value as string) !== undefined ? undefined : badJaas),
    doc: 'The user name and password in the format of Kafka clients: `org.apache.kafka.common.security.scram.ScramLoginModule required username="..." password="...";`',
  }),
  'sasl.oauthbearer.token': password('', {
    scope,
    own: true,
    doc: 'The JWT for OAUTHBEARER. It cannot be renewed, so a program that outlives it needs `sasl.oauthbearer.token.location` or the client option `tokenProvider`.',
  }),
  'sasl.oauthbearer.token.location': string('', {
    scope,
    own: true,
    doc: 'A file with the JWT for OAUTHBEARER. It is read again before the token expires.',
  }),
  ...tlsSpecs(scope),
};

export const unsupportedClientSecurityHints: Readonly<Record<string, string>> = unsupportedTlsHints;

const tlsKeys = ['ssl.keystore.location', 'ssl.keystore.key.location', 'ssl.truststore.location'] as const;

/**
 * Rejects unused credentials and certificates, because the connection would be less secure than the user
 * expects.
 */
export const checkClientSecurity: ConfigRule<typeof clientSecuritySpecs> = (config) => {
  const protocol = config.get('security.protocol');
  const { user, password: secret } = saslLogin(config);
  const usesToken = config.get('sasl.mechanism') === 'OAUTHBEARER';
  if (usesToken && user !== '') {
    return [
      config.problem(
        'sasl.mechanism',
        'is OAUTHBEARER, but a user name is set',
        'Use a token or a password.',
      ),
    ];
  }
  if (isSasl(protocol) && !usesToken && (user === '' || secret === '')) {
    const remedy =
      'Set sasl.username and sasl.password, or sasl.jaas.config. For a token, set sasl.mechanism=OAUTHBEARER.';
    return [
      config.problem('security.protocol', `is ${protocol}, but no user name and password are set`, remedy),
    ];
  }
  if (!isSasl(protocol) && user !== '') {
    const cause = `is ${protocol}, but a user name is set`;
    return [config.problem('security.protocol', cause, 'Set security.protocol=SASL_SSL.')];
  }
  if (isTls(protocol)) return [];
  const given = tlsKeys.find((key) => config.get(key) !== '');
  if (given === undefined) return [];
  const cause = `is ${protocol}, but ${given} is set`;
  return [config.problem('security.protocol', cause, 'Set security.protocol to SSL or SASL_SSL.')];
};
