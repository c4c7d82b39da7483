// TLS settings that nodes and clients share, with Kafka's names. Certificates and keys are in PEM files, so
// that they can be replaced at run time. Java key stores are not supported.

import { list, oneOf, password, string, type ConfigSpec, type ConfigValue } from '../descriptor.ts';

const identification = (value: ConfigValue) =>
  value === '' || value === 'https'
    ? undefined
    : { cause: 'is not supported', remedy: 'Set https, or leave it empty to accept any name.' };

export function tlsSpecs(scope: 'broker' | 'client') {
  return {
    'ssl.keystore.type': oneOf(['PEM'], 'PEM', {
      scope,
      valuesNote:
        'Java key stores are not supported; convert them to PEM with `keytool -exportcert` or `openssl pkcs12`.',
      doc: 'The format of the key store. Only PEM is supported.',
    }),
    'ssl.keystore.location': string('', {
      scope,
      doc: 'A PEM file with the certificate to present, followed by any intermediate certificates. It also contains the private key, unless ssl.keystore.key.location is set.',
    }),
    'ssl.keystore.key.location': string('', {
      scope,
      own: true,
      doc: 'A PEM file with the private key, if it is not in ssl.keystore.location.',
    }),
    'ssl.key.password': password('', {
      scope,
      doc: 'The password of the private key. Leave it empty if the key is not encrypted.',
    }),
    'ssl.truststore.type': oneOf(['PEM'], 'PEM', {
      scope,
      doc: 'The format of the trust store. Only PEM is supported.',
    }),
    'ssl.truststore.location': string('', {
      scope,
      doc:
        scope === 'broker'
          ? 'A PEM file with the certificates of the trusted certificate authorities. Required if ssl.client.auth is `requested` or `required`.'
          : 'A PEM file with the certificates of the certificate authorities that are trusted to identify brokers. If empty, the authorities included in Node.js are trusted.',
    }),
    'ssl.endpoint.identification.algorithm': string('https', {
      scope,
      check: identification,
      doc: '`https` verifies that the certificate of a node matches its host name. If empty, any name is accepted, and every owner of a certificate from a trusted authority can impersonate a node.',
    }),
    'ssl.enabled.protocols': list<'TLSv1.2' | 'TLSv1.3'>(['TLSv1.2', 'TLSv1.3'], {
      scope,
      values: ['TLSv1.2', 'TLSv1.3'],
      doc: 'The TLS versions to accept.',
    }),
  } satisfies Record<string, ConfigSpec>;
}

/** Kafka's other TLS settings, with what to do instead. */
export const unsupportedTlsHints: Readonly<Record<string, string>> = {
  'ssl.keystore.certificate.chain': 'Store it in a file and set ssl.keystore.location.',
  'ssl.keystore.key': 'Store it in a file and set ssl.keystore.key.location.',
  'ssl.keystore.password':
    'PEM key stores have no password; for an encrypted private key, use ssl.key.password.',
  'ssl.truststore.certificates': 'Store them in a file and set ssl.truststore.location.',
  'ssl.truststore.password': 'PEM trust stores have no password; remove it.',
  'ssl.protocol': 'Use ssl.enabled.protocols.',
};
