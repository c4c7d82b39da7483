import { expect } from 'chai';
import type { ScramCredential } from '@tidemark/controller';
import { SimClock } from '@tidemark/simulation';
import { TokenSessions } from '../src/security/token-sessions.ts';

describe('TokenSessions', () => {
  it('removes invalid sessions at the next login, although their tokens are never used again', () => {
    const credentialOf = (user: string) => ({ user }) as ScramCredential;
    const [ann, bob] = [credentialOf('ann'), credentialOf('bob')];
    let users = [ann, bob];
    const sessions = new TokenSessions({
      clock: new SimClock(),
      lifetimeMs: 0,
      credentialsOf: (name) => users.filter(({ user }) => user === name),
    });
    const tokens = [sessions.open('User:ann', ann), sessions.open('User:bob', bob)];
    users = [bob];
    sessions.open('User:bob', bob);
    // A session that was kept would be valid again.
    users = [ann, bob];
    expect(tokens.map((token) => sessions.find(token)?.principal)).to.deep.equal([undefined, 'User:bob']);
  });
});
