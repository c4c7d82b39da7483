// Security settings of a node: listener protocols, TLS, SASL and ACLs. All `ssl.` settings can be set for a
// single listener, with the prefix `listener.name.<listener name in lower case>.` (KIP-103).

import { scramMechanisms, type ScramMechanism } from '@tidemark/core';
import { boolean, int, list, long, oneOf, string, type ConfigSpec, type ConfigValue } from '../descriptor.ts';
import { oauthbearerSpecs } from './oauthbearer-configs.ts';
import { checkMappingRules } from './principal-mapping.ts';
import { checkPrincipalPatterns, checkPrincipals } from './principals.ts';
import { checkProtocolMap, securityProtocols } from './security-protocol.ts';
import { tlsSpecs } from './tls-configs.ts';

export const listenerSpecs = {
  ...tlsSpecs('broker'),
  'ssl.client.auth': oneOf(['none', 'requested', 'required'], 'none', {
    doc: 'Whether clients must present a certificate. `required` rejects clients without one; `requested` treats them as User:ANONYMOUS. An invalid certificate is rejected in both cases.',
  }),
  'ssl.principal.mapping.rules': string('DEFAULT', {
    check: (value) => checkMappingRules(value as string),
    doc: 'Rules that map the subject of a client certificate to a principal, separated by commas: `RULE:pattern/replacement/[LU]`, or `DEFAULT` for the whole subject (`CN=...,O=...`). The first matching rule applies.',
  }),
};

export const securitySpecs = {
  'listener.security.protocol.map': list([], {
    check: (value: ConfigValue) => checkProtocolMap(value as readonly string[]),
    doc: 'The security protocol of each listener, as `NAME:PROTOCOL`: PLAINTEXT, SSL (TLS), SASL_PLAINTEXT or SASL_SSL. Tidemark’s own listeners use PLAINTEXT if they are not listed, but CONSOLE must be listed if a client listener is secured. A listener that is named after a protocol uses that one, and all others must be listed. Clients authenticate with a password on SASL listeners. Nodes authenticate with certificates, so PEER must be PLAINTEXT or SSL.',
  }),
  'security.inter.broker.protocol': oneOf(securityProtocols, 'PLAINTEXT', {
    doc: 'For configurations of Kafka: the protocol between brokers, if inter.broker.listener.name is empty. Brokers always replicate on PEER. Any value but PLAINTEXT requires TLS there.',
  }),
  ...listenerSpecs,
  'node.principals': string('', {
    own: true,
    check: (value) => checkPrincipalPatterns(value as string),
    doc: 'The principals of the nodes in this cluster, as in their certificates, separated by semicolons: `User:CN=node-1,O=Example;User:CN=node-2,O=Example`. A `*` at the end matches any suffix. Required if PEER uses SSL, which rejects all other certificates.',
  }),
  'sasl.enabled.mechanisms': list<ScramMechanism | 'OAUTHBEARER' | 'PLAIN'>(scramMechanisms, {
    values: ['OAUTHBEARER', 'PLAIN', ...scramMechanisms],
    valuesNote: 'GSSAPI (Kerberos) is not supported.',
    doc: 'The mechanisms that clients can use on SASL listeners. OAUTHBEARER accepts signed JWTs. gRPC clients can send the password of a SCRAM user as a Basic header over TLS. PLAIN is only available on KAFKA listeners. It uses the same users and passwords as SCRAM, but sends the password to the broker, so use it only with TLS.',
  }),
  ...oauthbearerSpecs,
  'sasl.server.max.receive.size': int(524_288, {
    unit: 'bytes',
    min: 1024,
    doc: 'The maximum size of a request on KAFKA listeners with SASL before the client has authenticated. Larger ones close the connection.',
  }),
  'connections.max.reauth.ms': long(0, {
    unit: 'ms',
    doc: 'How long an authentication on a SASL listener is valid. After this time, streams end and clients authenticate again automatically. 0: until the broker stops or the credential changes.',
  }),
  'connection.failed.authentication.delay.ms': int(100, {
    max: 10_000,
    unit: 'ms',
    doc: 'How long to delay the response to a failed authentication.',
  }),
  'trusted.proxies': list([], {
    own: true,
    doc: 'The IP addresses or networks of proxies in front of the CLIENT listeners, such as `10.0.0.5,10.0.1.0/24`. For their calls, the header `x-forwarded-for` gives the address of the client for ACLs and the limit on failed logins, and `x-forwarded-proto: https` allows a password on a SASL_PLAINTEXT listener. The proxies must set both headers.',
  }),
  'authorizer.class.name': string('', {
    check: (value) =>
      value === '' || (value as string).split('.').at(-1) === 'StandardAuthorizer'
        ? undefined
        : { cause: 'is not supported', remedy: 'Use StandardAuthorizer, or leave it empty.' },
    doc: '`StandardAuthorizer`, with or without its Kafka package name, rejects every operation that no ACL allows. If empty, all clients can perform all operations.',
  }),
  'super.users': string('', {
    check: (value) => checkPrincipals(value as string),
    doc: 'Principals that can perform all operations regardless of ACLs, separated by semicolons: `User:CN=admin,O=Example;User:admin`.',
  }),
  'allow.everyone.if.no.acl.found': boolean(false, {
    doc: 'Whether everyone can access a resource that has no ACLs.',
  }),
};

export type ListenerKey = keyof typeof listenerSpecs;

/** Returns the spec of a setting with a listener prefix. Undefined for other names. */
export function listenerSpecOf(name: string): ConfigSpec | undefined {
  const match = /^listener\.name\.[a-z0-9_-]+\.(.+)$/.exec(name);
  const key = match?.[1];
  return key !== undefined && Object.hasOwn(listenerSpecs, key)
    ? listenerSpecs[key as ListenerKey]
    : undefined;
}
