import { expect } from 'chai';
import { applyRecords, MetadataImage, type AclBinding } from '@tidemark/controller';
import { AclAuthorizer } from '../src/access/authorizer.ts';

describe('AclAuthorizer', () => {
  const caller = { principal: 'User:ann', host: '10.0.0.1', clientId: '' };
  const binding = (resourceName: string, rest: Partial<AclBinding> = {}): AclBinding => ({
    resourceType: 'group',
    patternType: 'prefixed',
    resourceName,
    principal: 'User:ann',
    host: '*',
    operation: 'read',
    permission: 'allow',
    ...rest,
  });
  const authorizer = (...bindings: AclBinding[]): AclAuthorizer => {
    const records = bindings.map((each) => ({ type: 'acl' as const, ...each }));
    const { access } = applyRecords(MetadataImage.empty(), records, 0);
    return new AclAuthorizer({
      access: () => access,
      superUsers: [],
      allowIfNoAclFound: false,
    });
  };

  it('matches every prefix of a resource name, including the full name', () => {
    const some = authorizer(binding('a'), binding('abc', { permission: 'deny' }), binding('xyz'));
    const allows = (name: string): boolean => some.allows(caller, 'read', 'group', name);
    expect(['', 'a', 'ab', 'abc', 'abcd', 'b', 'xy', 'xyz', 'xyzz'].filter(allows)).to.deep.equal([
      'a',
      'ab',
      'xyz',
      'xyzz',
    ]);
  });

  it('explains a decision with the ACL that caused it', () => {
    const some = authorizer(binding('a'), binding('abc', { permission: 'deny' }));
    const explain = (name: string, operation: 'read' | 'describe' | 'delete' = 'read'): object => {
      const decision = some.explain(caller, operation, 'group', name);
      expect(decision.allowed).to.equal(some.allows(caller, operation, 'group', name));
      return [decision.reason, decision.acl?.resourceName];
    };
    expect(explain('ab')).to.deep.equal(['allowed-by-acl', 'a']);
    expect(explain('ab', 'describe'), 'implied by read').to.deep.equal(['allowed-by-acl', 'a']);
    expect(explain('ab', 'delete')).to.deep.equal(['no-acl-allows', undefined]);
    expect(explain('abcd')).to.deep.equal(['denied-by-acl', 'abc']);
    expect(explain('b')).to.deep.equal(['no-acl-found', undefined]);
  });

  describe('for internal topics', () => {
    const internal = ['__consumer_offsets', '__transaction_state', '__share_group_state', '__schedules'];
    const onTopic = (name: string, rest: Partial<AclBinding> = {}): AclBinding =>
      binding(name, { resourceType: 'topic', patternType: 'literal', ...rest });
    const allowed = (some: AclAuthorizer, name: string): readonly string[] =>
      (['read', 'write', 'delete', 'describe', 'describe-configs', 'alter-configs'] as const).filter(
        (operation) => some.allows(caller, operation, 'topic', name),
      );
    const ADMINISTRATION = ['describe', 'describe-configs', 'alter-configs'];

    it('gives no access to their records by a wildcard or a prefix', () => {
      for (const name of internal) {
        for (const pattern of [
          onTopic('*'),
          onTopic('_', { patternType: 'prefixed' }),
          onTopic(name, { patternType: 'prefixed' }),
        ]) {
          expect(allowed(authorizer(pattern), name)).to.deep.equal([]);
          expect(allowed(authorizer(pattern), `${name}2`)).to.deep.equal(['read', 'describe']);
          expect(allowed(authorizer({ ...pattern, operation: 'all' }), name)).to.deep.equal(ADMINISTRATION);
        }
        expect(authorizer(onTopic('*')).explain(caller, 'read', 'topic', name).reason).to.equal(
          'internal-topic',
        );
      }
    });

    it('gives none if no ACL is found, except to super users', () => {
      const open = new AclAuthorizer({
        access: () => MetadataImage.empty().access,
        superUsers: ['User:root'],
        allowIfNoAclFound: true,
      });
      for (const name of internal) {
        expect(allowed(open, name)).to.deep.equal(ADMINISTRATION);
        expect(open.allows({ ...caller, principal: 'User:root' }, 'read', 'topic', name)).to.equal(true);
      }
    });

    it('accepts an ACL with the exact name, unless a wildcard denies the operation', () => {
      for (const name of internal) {
        expect(allowed(authorizer(onTopic(name)), name)).to.deep.equal(['read', 'describe']);
        const denied = authorizer(onTopic(name), onTopic('*', { permission: 'deny' }));
        expect(allowed(denied, name)).to.deep.equal(['describe']);
      }
    });
  });

  it('authorizes 64 names of 16,000 characters with less than 2 s of CPU time', () => {
    const some = authorizer(binding('app-'));
    const before = process.cpuUsage();
    // The number of names that fit into a 1 MB request. Looking up every prefix of each name took 12 s.
    for (let at = 0; at < 64; at++) {
      expect(some.allows(caller, 'read', 'group', `${at}`.padStart(16_000, 'x'))).to.equal(false);
    }
    expect(process.cpuUsage(before).user / 1_000).to.be.below(2_000);
  });
});
