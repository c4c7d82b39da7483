import { expect } from 'chai';
import { BearerTokens, type TokenProvider } from '@tidemark/grpc';
import { SimClock } from '@tidemark/simulation';

describe('the bearer tokens of a client', () => {
  let clock: SimClock;
  let provider: TokenProvider;
  let tokens: BearerTokens;
  let calls: number;

  /** Its signature is the number of the call. */
  const issue = (): string =>
    `e30.${Buffer.from(JSON.stringify({ exp: clock.wallMs() / 1000 + 100 })).toString('base64url')}.${calls}`;
  const current = async (afterMs = 0): Promise<string> => {
    await clock.advance(afterMs);
    const result = tokens.current().then(({ text }) => text.split('.')[2]!, String);
    await new Promise(setImmediate);
    return result;
  };

  beforeEach(() => {
    [clock, provider, calls] = [new SimClock(), issue, 0];
    tokens = new BearerTokens(() => {
      calls += 1;
      return provider();
    }, clock);
  });

  it('are shared, and renewed before they expire without delaying a call', async () => {
    await Promise.all([tokens.current(), tokens.current()]);
    expect([await current(79_000), await current(2_000), await current()]).to.deep.equal(['1', '1', '2']);
  });

  it('stay in use while the provider fails, which is asked once a second', async () => {
    await current();
    provider = () => Promise.reject(new Error('down'));
    expect([await current(90_000), await current(), calls]).to.deep.equal(['1', '1', 2]);
    expect(await current(11_000)).to.match(/NETWORK_EXCEPTION.*down/);
    provider = issue;
    expect(await current(1_000)).to.equal('4');
  });

  it('do not wait forever for the provider', async () => {
    provider = () => new Promise(() => undefined);
    const waiting = tokens.current().catch(String);
    await clock.advance(10_000);
    expect(await waiting).to.contain('within 10000 ms');
  });

  it('are replaced after a rejection, which is final for a fresh one', async () => {
    const first = await tokens.current();
    await clock.advance(20_000);
    expect(tokens.reject(first)).to.equal(true);
    expect(await current()).to.equal('2');
    expect(tokens.reject(await tokens.current())).to.equal(false);
  });

  it('must be JWTs, and are not quoted in the error', async () => {
    provider = () => 'top\nsecret';
    expect(await current())
      .to.contain('SASL_AUTHENTICATION_FAILED')
      .and.not.contain('secret');
  });
});
