import { expect } from 'chai';
import { EMPTY_ACCESS_IMAGE, type ScramCredential } from '@tidemark/controller';
import { SimClock } from '@tidemark/simulation';
import { SecurityMetrics } from '../src/metrics/security-metrics.ts';
import { AuthenticationThrottle } from '../src/security/authentication-throttle.ts';
import { PasswordAuthenticator, type PasswordLogin } from '../src/security/password-authenticator.ts';
import { RejectionLog } from '../src/security/rejection-log.ts';
import { ScramAuthenticator } from '../src/security/scram-authenticator.ts';
import { ScramExchanges } from '../src/security/scram-exchanges.ts';
import { TokenSessions } from '../src/security/token-sessions.ts';
import { silent } from './harness.ts';

const WRONG = 'SASL_AUTHENTICATION_FAILED';
const BLOCKED = 'THROTTLING_QUOTA_EXCEEDED';

describe('the check of clear passwords', () => {
  let clock: SimClock;
  let limit: AuthenticationThrottle;
  let metrics: SecurityMetrics;
  let passwords: PasswordAuthenticator;
  let users: Map<string, ScramCredential>;
  /** The users whose password was hashed. */
  let hashed: string[];

  const setPassword = (user: string, password: string): unknown =>
    users.set(user, { user, storedKey: Buffer.from(password) } as unknown as ScramCredential);

  const begin = async (password: string, rest: Partial<PasswordLogin> = {}): Promise<string> => {
    const outcome = await passwords.login({ user: 'ann', password, host: 'proxy', ...rest });
    return 'error' in outcome ? outcome.error.name : outcome.principal;
  };
  const finish = async <T>(pending: Promise<T>): Promise<T> => {
    await new Promise(setImmediate);
    await clock.advance(100);
    return pending;
  };
  const login: typeof begin = (password, rest) => finish(begin(password, rest));
  const many = (length: number, each: (index: number) => Promise<string>): Promise<string[]> =>
    finish(Promise.all(Array.from({ length }, (_, index) => each(index))));

  beforeEach(() => {
    [clock, metrics, users, hashed] = [new SimClock(), new SecurityMetrics(), new Map(), []];
    const credentialsOf = (user: string) => [users.get(user)];
    limit = new AuthenticationThrottle(clock, 100, credentialsOf);
    const logins = new ScramAuthenticator({
      exchanges: new ScramExchanges(clock, () => EMPTY_ACCESS_IMAGE),
      sessions: new TokenSessions({ clock, lifetimeMs: 0, credentialsOf }),
      rejections: new RejectionLog(clock, silent, ''),
      limit,
      metrics,
    });
    const findCredential = (user: string, password: string) => {
      hashed.push(user);
      return Promise.resolve(String(users.get(user)?.storedKey) === password ? users.get(user) : undefined);
    };
    passwords = new PasswordAuthenticator({ findCredential, logins, limit, metrics });
    setPassword('ann', 'secret');
    setPassword('bob', 'secret');
  });

  it('hashes once for concurrent and later calls', async () => {
    expect(await many(100, () => begin('secret'))).to.deep.equal(Array(100).fill('User:ann'));
    expect(await login('secret', { host: 'other' })).to.equal('User:ann');
    expect(hashed).to.deep.equal(['ann']);
    expect(await login('nsecret', { user: 'an' })).to.equal(WRONG);
  });

  it('forgets a password that changes, also during its hashing', async () => {
    const connection = {};
    await login('secret', { connection });
    setPassword('ann', 'new');
    expect(await login('secret', { connection })).to.equal(WRONG);
    const pending = begin('new');
    users.delete('ann');
    expect(await finish(pending)).to.equal(WRONG);
  });

  it('allows 30 guesses a minute, even if they come at once and the password is remembered', async () => {
    await login('secret');
    const outcomes = await many(32, (index) => begin(index === 31 ? 'secret' : `guess ${index}`));
    expect(outcomes).to.deep.equal([...Array<string>(30).fill(WRONG), BLOCKED, BLOCKED]);
    expect(metrics.authentications).to.deep.equal({ succeeded: 1, failed: 30 });
    expect(limit.waitMs('proxy', 'ann'), 'SCRAM is blocked, too').to.be.above(0);
    expect(await login('secret', { user: 'bob' })).to.equal('User:bob');
    expect(await login('secret', { host: 'other' })).to.equal('User:ann');
    await clock.advance(60_000);
    expect(await login('secret')).to.equal('User:ann');
  });

  it('blocks only the old password that a client keeps sending', async () => {
    for (let tries = 0; tries < 40; tries++)
      expect(await login('old')).to.equal(tries < 30 ? WRONG : BLOCKED);
    expect(hashed).to.have.length(30);
    expect(await login('secret')).to.equal('User:ann');
  });

  it('serves a connection that has logged in during a block, until that guesses, too', async () => {
    const connection = {};
    await login('secret', { connection });
    await many(30, (index) => begin(`guess ${index}`));
    expect(await login('secret', { connection })).to.equal('User:ann');
    expect(await login('guess', { connection })).to.equal(BLOCKED);
    expect(await login('secret', { connection })).to.equal(BLOCKED);
  });

  it('limits the waiting hashes of an address, and lets other addresses pass them', async () => {
    const flood = many(1_001, (index) => begin('guess', { user: `user ${index}`, host: 'flood' }));
    const other = begin('secret');
    expect((await flood).slice(-2)).to.deep.equal([WRONG, BLOCKED]);
    expect(await other).to.equal('User:ann');
    expect(hashed.indexOf('ann')).to.equal(1);
  });
});
