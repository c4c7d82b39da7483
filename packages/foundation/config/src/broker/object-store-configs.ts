// Settings of the object store for tiered storage: its location and its credentials.

import type { Config } from '../config.ts';
import { boolean, int, oneOf, password, string, type ConfigValue } from '../descriptor.ts';
import type { ConfigProblem } from '../problem.ts';

const emptyOr = (patterns: readonly RegExp[], cause: string, remedy: string) => (value: ConfigValue) =>
  value === '' || patterns.some((pattern) => pattern.test(value as string)) ? undefined : { cause, remedy };

export const objectStoreSpecs = {
  'remote.log.storage.system.enable': boolean(false, {
    derivedDefault: 'true if remote.log.storage.url is set',
    doc: 'Whether this broker uses the object store for tiered storage.',
  }),
  'remote.log.storage.url': string('', {
    own: true,
    check: emptyOr(
      [/^s3:\/\/\w[\w.-]*(\/(?!\.\.?(\/|$))[\w.=-]+)*\/?$/, /^file:\/\/\/[^?#]+$/],
      'is not the URL of a bucket or a folder',
      'Use s3://bucket, s3://bucket/prefix (letters, digits and . _ - = /) or file:///absolute/path. The address of the store belongs in remote.log.storage.s3.endpoint.',
    ),
    doc: 'The object store for tiered storage: `s3://bucket/prefix` with an optional prefix, or `file:///path` for an existing folder that all brokers share. It must be the same store on all brokers.',
  }),
  'remote.backup.secret': password('', {
    own: true,
    check: emptyOr(
      [/^.{16,}$/s],
      'is shorter than 16 characters',
      'Use the output of `openssl rand -base64 32`.',
    ),
    doc: 'Encrypts the password hashes of users in the backups of the cluster. It must be the same on all brokers, and a restore needs it. If empty, backups have no passwords.',
  }),
  'remote.log.storage.request.timeout.ms': int(30_000, {
    own: true,
    min: 1,
    unit: 'ms',
    doc: 'A request to the object store fails if it neither completes nor transfers another MiB within this time.',
  }),
  'remote.log.storage.s3.endpoint': string('', {
    own: true,
    check: emptyOr(
      [/^https?:\/\/[^\s@?#]+$/],
      'is not an HTTP or HTTPS URL without credentials',
      'Use a URL such as https://store.example.com:9000.',
    ),
    doc: 'The URL of an S3-compatible store, without the bucket. If empty: `AWS_ENDPOINT_URL_S3`, `AWS_ENDPOINT_URL`, or Amazon S3.',
  }),
  'remote.log.storage.s3.region': string('', {
    own: true,
    check: emptyOr([/^[\w-]+$/], 'is not the name of a region', 'Use a name such as eu-west-1.'),
    doc: 'The region of the bucket. If empty: `AWS_REGION`, `AWS_DEFAULT_REGION`, or `us-east-1`.',
  }),
  'remote.log.storage.s3.path.style': oneOf(['auto', 'true', 'false'], 'auto', {
    own: true,
    doc: 'Whether requests name the bucket in the path instead of the host name. `auto` uses the host name only for Amazon S3 and a bucket name without dots.',
  }),
  'remote.log.storage.s3.access.key.id': password('', {
    own: true,
    doc: 'The access key for the bucket. If empty, the broker uses `AWS_ACCESS_KEY_ID`, or the role of its pod, task or instance.',
  }),
  'remote.log.storage.s3.secret.access.key': password('', {
    own: true,
    doc: 'The secret of the access key.',
  }),
  'remote.log.storage.s3.ssl.truststore.location': string('', {
    own: true,
    doc: 'A PEM file with the private CAs of the store, which are trusted in addition to the public ones. If empty: `AWS_CA_BUNDLE`.',
  }),
};

type ObjectStoreConfig = Pick<Config<typeof objectStoreSpecs>, 'get' | 'problem'>;

export function checkObjectStoreSettings(config: ObjectStoreConfig): readonly ConfigProblem[] {
  const problems: ConfigProblem[] = [];
  if (config.get('remote.log.storage.system.enable') && config.get('remote.log.storage.url') === '') {
    problems.push(
      config.problem(
        'remote.log.storage.system.enable',
        'tiered storage needs an object store',
        "Set remote.log.storage.url to s3://bucket/prefix or file:///path. Kafka's storage plugins are not used.",
      ),
    );
  }
  const id = 'remote.log.storage.s3.access.key.id';
  const secret = 'remote.log.storage.s3.secret.access.key';
  for (const [given, missing] of [
    [id, secret],
    [secret, id],
  ] as const) {
    if (config.get(given) !== '' && config.get(missing) === '')
      problems.push(config.problem(given, `is set without ${missing}`, 'Set both or neither.'));
  }
  return problems;
}
