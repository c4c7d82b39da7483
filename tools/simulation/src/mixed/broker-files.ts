// The configuration files that the operator gives to brokers, and what each of them means. This is the
// simulator's own account of these settings, so it must not use the controller's rules.

export const SHORT_RETENTION_MS = 1_500;
export const SMALL_RETENTION_BYTES = 2_000;
/** The minimum of `offsets.retention.minutes`. */
export const SHORT_OFFSETS_MS = 60_000;

/**
 * A file is a set of traits. A file without any keeps everything, and has all listeners.
 * - `removal`, `durability`: with the trait, a broker keeps less data.
 * - `access`: clients or records that rely on one value do not work with the other.
 * - `listener`: with the trait, a broker lacks a listener.
 */
const traitKinds = {
  'short-retention': 'removal',
  'small-retention': 'removal',
  'delete-policy': 'removal',
  'compact-policy': 'removal',
  'short-offsets': 'removal',
  'os-flush': 'durability',
  'one-in-sync': 'durability',
  'unclean-elections': 'durability',
  'no-authorizer': 'access',
  'super-user': 'access',
  'sasl-listener': 'access',
  'other-bucket': 'access',
  'no-kafka-listener': 'listener',
  'more-partitions': 'harmless',
} as const;

export type Trait = keyof typeof traitKinds;
export type BrokerFile = ReadonlySet<Trait>;

export const allTraits = Object.keys(traitKinds) as readonly Trait[];
export const isAboutDurability = (trait: Trait): boolean => traitKinds[trait] === 'durability';

/** Adds the traits that the file lacks, and removes the others. */
export function toggled(file: BrokerFile, traits: readonly Trait[]): BrokerFile {
  return new Set(allTraits.filter((trait) => file.has(trait) !== traits.includes(trait)));
}

/** The file, as lines of `name=value`. */
export function linesOf(file: BrokerFile): readonly string[] {
  const by = <T>(trait: Trait, withTrait: T, without: T): T => (file.has(trait) ? withTrait : without);
  const policies = [...by('compact-policy', ['compact'], []), ...by('delete-policy', ['delete'], [])];
  return [
    `log.retention.ms=${by('short-retention', SHORT_RETENTION_MS, 365 * 86_400_000)}`,
    `log.retention.bytes=${by('small-retention', SMALL_RETENTION_BYTES, -1)}`,
    `log.cleanup.policy=${policies.join()}`,
    `offsets.retention.minutes=${by('short-offsets', SHORT_OFFSETS_MS / 60_000, 10_080)}`,
    `flush.policy=${by('os-flush', 'os', 'ack')}`,
    `min.insync.replicas=${by('one-in-sync', 1, 2)}`,
    `unclean.leader.election.enable=${file.has('unclean-elections')}`,
    `authorizer.class.name=${by('no-authorizer', '', 'StandardAuthorizer')}`,
    `super.users=${by('super-user', 'User:guest', 'User:admin')}`,
    `listener.security.protocol.map=CLIENT:${by('sasl-listener', 'SASL_PLAINTEXT', 'PLAINTEXT')}`,
    `remote.log.storage.url=s3://${by('other-bucket', 'other', 'simulated')}`,
    `listeners=CLIENT://:9290,PEER://:9291${by('no-kafka-listener', '', ',KAFKA://:9092')}`,
    `num.partitions=${by('more-partitions', 6, 1)}`,
  ];
}

/**
 * Whether a broker that toggles this trait of the `agreed` file can lose data, open access or cut off
 * clients. A broker with replicas may keep more data than the others. A new one may not, because it would
 * stop their retention with its first replica.
 */
export function isHarmful(agreed: BrokerFile, trait: Trait, isNew: boolean): boolean {
  switch (traitKinds[trait]) {
    case 'removal':
    case 'durability':
      return isNew || !agreed.has(trait);
    case 'access':
      return true;
    case 'listener':
      return !agreed.has(trait);
    case 'harmless':
      return false;
  }
}

/** The ways in which data is removed, each with the traits that it needs. */
const removalTraits = {
  age: ['delete-policy', 'short-retention'],
  size: ['delete-policy', 'small-retention'],
  compaction: ['compact-policy'],
  offsets: ['short-offsets'],
} as const satisfies Record<string, readonly Trait[]>;

export type Removal = keyof typeof removalTraits;

export const allows = (file: BrokerFile, removal: Removal): boolean =>
  removalTraits[removal].every((trait) => file.has(trait));
