import { expect } from 'chai';
import {
  acceptedScramCredentials,
  CLUSTER_RESOURCE,
  DECOY_CREDENTIAL_KEY,
  scramCredential,
  type AclBinding,
  type QuotaAlteration,
  type ScramCredential,
  type ScramRotation,
} from '@tidemark/controller';
import { isFailure } from '@tidemark/core';
import { TestCluster } from './cluster.ts';

const credential = (user: string, rest: Partial<ScramCredential> = {}): ScramCredential => ({
  user,
  mechanism: 'SCRAM-SHA-256',
  salt: new Uint8Array(16).fill(1),
  storedKey: new Uint8Array(32).fill(2),
  serverKey: new Uint8Array(32).fill(3),
  iterations: 4096,
  ...rest,
});

const acl = (rest: Partial<AclBinding> = {}): AclBinding => ({
  resourceType: 'topic',
  resourceName: 'orders',
  patternType: 'literal',
  principal: 'User:ann',
  host: '*',
  operation: 'read',
  permission: 'allow',
  ...rest,
});

const outcomes = (results: readonly unknown[]): string[] =>
  results.map((result) => (isFailure(result) ? result.error : 'ok'));

describe('SCRAM credentials', () => {
  const upsert = (cluster: TestCluster, ...upsertions: ScramCredential[]): string[] =>
    outcomes(cluster.must({ type: 'alterScramCredentials', upsertions, deletions: [] }).results);

  it('are created, replaced and deleted; the first one also creates the decoy secret', () => {
    const cluster = new TestCluster();
    expect(upsert(cluster, credential('ann'), credential('bob', { iterations: 8192 }))).to.deep.equal([
      'ok',
      'ok',
    ]);
    const decoy = cluster.image.access.scram.get(DECOY_CREDENTIAL_KEY)!;
    expect(decoy.salt).to.have.length(32);
    expect(upsert(cluster, credential('ann', { iterations: 16384 }))).to.deep.equal(['ok']);
    expect(scramCredential(cluster.image.access, 'ann', 'SCRAM-SHA-256')?.iterations).to.equal(16384);
    expect(scramCredential(cluster.image.access, 'ann', 'SCRAM-SHA-512')).to.equal(undefined);
    // The decoy is not a user and must not change.
    expect(scramCredential(cluster.image.access, '', 'SCRAM-SHA-256')).to.equal(undefined);
    const { results } = cluster.must({
      type: 'alterScramCredentials',
      upsertions: [],
      deletions: ['ann', 'nobody', ''].map((user) => ({ user, mechanism: 'SCRAM-SHA-256' as const })),
    });
    expect(outcomes(results)).to.deep.equal(['ok', 'RESOURCE_NOT_FOUND', 'RESOURCE_NOT_FOUND']);
    expect(cluster.image.access.scram.get(DECOY_CREDENTIAL_KEY)?.salt).to.deep.equal(decoy.salt);
  });

  it('are rejected if they are weak, invalid or duplicated', () => {
    const cluster = new TestCluster();
    for (const bad of [
      credential('a', { iterations: 4095 }),
      credential('a', { iterations: 16385 }),
      credential(''),
      credential('a\0b'),
      credential('a', { salt: new Uint8Array(8) }),
      credential('a', { storedKey: new Uint8Array(31) }),
      credential('a', { mechanism: 'SCRAM-SHA-512' }),
    ]) {
      expect(upsert(cluster, bad)).to.deep.equal(['UNACCEPTABLE_CREDENTIAL']);
    }
    expect(upsert(cluster, credential('a'), credential('a'))).to.deep.equal([
      'DUPLICATE_RESOURCE',
      'DUPLICATE_RESOURCE',
    ]);
    expect(cluster.image.access.scram.size).to.equal(0);
  });
});

describe('SCRAM credential rotation', () => {
  const key = (byte: number): Partial<ScramCredential> => ({
    storedKey: new Uint8Array(32).fill(byte),
    serverKey: new Uint8Array(32).fill(byte + 100),
  });
  let cluster: TestCluster;
  beforeEach(() => {
    cluster = new TestCluster();
    replace(credential('ann', key(1)));
  });

  const replace = (...upsertions: ScramCredential[]) =>
    cluster.must({ type: 'alterScramCredentials', upsertions, deletions: [] });
  const rotate = (wallMs: number, overlapMs: number, rest: Partial<ScramCredential>): string[] => {
    const rotations: ScramRotation[] = [{ ...credential('ann', rest), overlapMs }];
    return outcomes(
      cluster.must({ type: 'rotateScramCredentials', rotations, discards: [], wallMs }).results,
    );
  };
  const discard = (...users: readonly string[]): string[] => {
    const discards = users.map((user) => ({ user, mechanism: 'SCRAM-SHA-256' as const }));
    return outcomes(
      cluster.must({ type: 'rotateScramCredentials', rotations: [], discards, wallMs: 0 }).results,
    );
  };
  /** Accepted stored keys, identified by their first byte. */
  const accepted = (wallMs: number): (number | undefined)[] =>
    acceptedScramCredentials(cluster.image.access, 'ann', 'SCRAM-SHA-256', wallMs).flatMap((each) =>
      each === undefined ? [] : [each.storedKey[0]],
    );

  it('keeps the old credential valid until the overlap ends', () => {
    expect(rotate(1_000, 500, key(2))).to.deep.equal(['ok']);
    expect(accepted(1_499)).to.deep.equal([2, 1]);
    expect(accepted(1_500)).to.deep.equal([2]);
  });

  it('drops the old credential on another rotation, an overlap of 0, a discard, a new password or a deleted user', () => {
    const ends: readonly (readonly [() => unknown, readonly number[]])[] = [
      [() => rotate(1_100, 500, key(3)), [3, 2]],
      [() => rotate(1_100, 0, key(3)), [3]],
      [() => rotate(1_100, 0, key(2)), [2]],
      [() => discard('ann'), [2]],
      [() => replace(credential('ann', key(4))), [4]],
      [() => replace(credential('ann', { ...key(2), salt: new Uint8Array(16).fill(9) })), [2]],
    ];
    for (const [end, left] of ends) {
      replace(credential('ann', key(1)));
      rotate(1_000, 500, key(2));
      expect(accepted(1_100)).to.deep.equal([2, 1]);
      end();
      expect(accepted(1_100)).to.deep.equal(left);
    }
    const deletions = [{ user: 'ann', mechanism: 'SCRAM-SHA-256' as const }];
    rotate(1_000, 500, key(7));
    cluster.must({ type: 'alterScramCredentials', upsertions: [], deletions });
    expect(accepted(1_100)).to.deep.equal([]);
    expect(cluster.image.access.previousScram.size).to.equal(0);
  });

  it('can be reverted, which swaps the old and the new credential', () => {
    rotate(1_000, 500, key(2));
    expect(rotate(1_100, 500, key(1))).to.deep.equal(['ok']);
    expect(accepted(1_599)).to.deep.equal([1, 2]);
    expect(accepted(1_600)).to.deep.equal([1]);
  });

  it('ignores a discard without a rotation and rejects unknown or duplicate users', () => {
    expect(discard('ann')).to.deep.equal(['ok']);
    expect(cluster.records).to.deep.equal([]);
    expect(discard('bob', '')).to.deep.equal(['RESOURCE_NOT_FOUND', 'RESOURCE_NOT_FOUND']);
    expect(discard('ann', 'ann')).to.deep.equal(['DUPLICATE_RESOURCE', 'DUPLICATE_RESOURCE']);
    expect(accepted(0)).to.deep.equal([1]);
  });

  it('can be repeated to extend the overlap, but not after it has ended', () => {
    rotate(1_000, 500, key(2));
    expect(rotate(1_200, 1_000, key(2))).to.deep.equal(['ok']);
    expect(accepted(2_199)).to.deep.equal([2, 1]);
    expect(accepted(2_200)).to.deep.equal([2]);
    expect(rotate(2_200, 1_000, key(2))).to.deep.equal(['UNACCEPTABLE_CREDENTIAL']);
    expect(accepted(2_200)).to.deep.equal([2]);
  });

  it('is rejected with another salt or iteration count, an invalid overlap or an unknown user', () => {
    const year = 365 * 86_400_000;
    expect(rotate(0, 1, { ...key(2), salt: new Uint8Array(16).fill(9) })).to.deep.equal([
      'UNACCEPTABLE_CREDENTIAL',
    ]);
    expect(rotate(0, 1, { ...key(2), iterations: 8192 })).to.deep.equal(['UNACCEPTABLE_CREDENTIAL']);
    expect(rotate(0, 1, key(1))).to.deep.equal(['UNACCEPTABLE_CREDENTIAL']);
    expect(rotate(0, -1, key(2))).to.deep.equal(['INVALID_REQUEST']);
    expect(rotate(0, year + 1, key(2))).to.deep.equal(['INVALID_REQUEST']);
    expect(rotate(0, 1, { ...key(2), user: 'bob' })).to.deep.equal(['RESOURCE_NOT_FOUND']);
    expect(rotate(0, 1, { ...key(2), user: '' })).to.deep.equal(['RESOURCE_NOT_FOUND']);
    expect(accepted(0)).to.deep.equal([1]);
    expect(rotate(0, year, key(2))).to.deep.equal(['ok']);
  });
});

describe('ACLs', () => {
  it('are created once and deleted by filter', () => {
    const cluster = new TestCluster();
    const bindings = [acl(), acl({ operation: 'write' }), acl({ principal: 'User:bob' }), acl()];
    expect(outcomes(cluster.must({ type: 'createAcls', bindings }).results)).to.deep.equal([
      'ok',
      'ok',
      'ok',
      'ok',
    ]);
    expect(cluster.image.access.acls.size).to.equal(3);
    cluster.must({ type: 'createAcls', bindings: [acl()] });
    expect(cluster.records).to.deep.equal([]);
    const { results } = cluster.must({
      type: 'deleteAcls',
      filters: [{ principal: 'User:ann' }, { resourceType: 'topic' }, { resourceType: 'group' }],
    });
    expect(results.map(({ deleted }) => deleted.length)).to.deep.equal([2, 1, 0]);
    expect(cluster.image.access.acls.size).to.equal(0);
  });

  it('are rejected with an invalid resource, principal or host', () => {
    const cluster = new TestCluster();
    const bindings = [
      acl({ resourceName: '' }),
      acl({ principal: 'ann' }),
      acl({ principal: 'User:' }),
      acl({ host: 'example.com' }),
      acl({ resourceType: 'cluster', resourceName: 'mine' }),
      acl({ resourceType: 'cluster', resourceName: CLUSTER_RESOURCE, operation: 'alter' }),
    ];
    expect(outcomes(cluster.must({ type: 'createAcls', bindings }).results)).to.deep.equal([
      ...Array<string>(5).fill('INVALID_REQUEST'),
      'ok',
    ]);
  });
});

describe('client quotas', () => {
  it('are set and removed individually; invalid values are rejected', () => {
    const cluster = new TestCluster();
    const alter = (...alterations: QuotaAlteration[]): string[] =>
      outcomes(cluster.must({ type: 'alterClientQuotas', alterations, validateOnly: false }).results);
    const rate = (value: number | null) => ({ name: 'producer_byte_rate', value }) as const;
    const fetchRate = { name: 'consumer_byte_rate', value: 5 } as const;
    expect(
      alter({ user: 'ann', changes: [rate(1000), fetchRate] }, { clientId: '', changes: [rate(5)] }),
    ).to.deep.equal(['ok', 'ok']);
    expect(cluster.image.access.quotas.size).to.equal(2);
    alter({ user: 'ann', changes: [rate(null)] });
    expect(
      [...cluster.image.access.quotas.values()].map(({ values }) => [...values]),
    ).to.deep.include.members([[['consumer_byte_rate', 5]]]);
    alter({ user: 'ann', changes: [{ ...fetchRate, value: null }] });
    expect(cluster.image.access.quotas.size).to.equal(1);
    expect(
      alter(
        { changes: [rate(1)] },
        { user: 'x', changes: [rate(0)] },
        { user: 'y', changes: [rate(1), rate(2)] },
      ),
    ).to.deep.equal(['INVALID_REQUEST', 'INVALID_REQUEST', 'INVALID_REQUEST']);
  });
});
