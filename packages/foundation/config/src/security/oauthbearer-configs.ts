// Settings for clients that authenticate with a signed JWT (OAUTHBEARER, KIP-255 and KIP-768).

import { int, list, string, type ConfigValue } from '../descriptor.ts';

const URL_SETTING = 'sasl.oauthbearer.jwks.endpoint.url';

export const oauthbearerSpecs = {
  [URL_SETTING]: string('', {
    check: (value: ConfigValue) =>
      value === '' || /^file:\/\/\/./.test(value as string)
        ? undefined
        : {
            cause: 'is not the URL of a local file',
            remedy:
              'Save the keys of the identity provider in a file, and use file:///PATH with its absolute path.',
          },
    doc: 'The `file:///` URL of a JSON Web Key Set (RFC 7517) with the public keys of the identity provider. Required for OAUTHBEARER. A changed file applies to the next authentication.',
  }),
  'sasl.oauthbearer.expected.audience': list([], {
    doc: 'Tokens must have one of these audiences (`aud`). If empty, the broker also accepts tokens that were issued for other services.',
  }),
  'sasl.oauthbearer.expected.issuer': string('', {
    doc: 'Tokens must have this issuer (`iss`). If empty, the issuer is not checked.',
  }),
  'sasl.oauthbearer.sub.claim.name': string('sub', {
    check: (value: ConfigValue) =>
      value === ''
        ? { cause: 'is empty', remedy: 'Use the name of a claim, for example sub or client_id.' }
        : undefined,
    doc: 'The claim of a token that contains the user name.',
  }),
  'sasl.oauthbearer.clock.skew.seconds': int(30, {
    max: 3600,
    doc: 'The largest difference in seconds between the clocks of the identity provider and the broker. Tokens are accepted this long after they expire.',
  }),
};
