// Which JWTs an OAUTHBEARER listener accepts, and what happens when the identity provider replaces its keys.

import { renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { generateKeyPair, SignJWT, UnsecuredJWT } from 'jose';
import { openTokenVerifier, type TokenVerifier } from '../src/security/token-verifier.ts';
import { silent, temporaryFolder, testConfig } from './harness.ts';
import { Issuer } from './issuer.ts';

const NOW_SECONDS = 1_800_000_000;

describe('the tokens of OAUTHBEARER clients', () => {
  const folder = temporaryFolder();
  const file = join(folder, 'jwks.json');
  let issuer: Issuer;
  let verifier: TokenVerifier;
  const verify = (token: string) => verifier(token, NOW_SECONDS * 1000);

  const open = (settings: Readonly<Record<string, string>> = {}) =>
    openTokenVerifier(
      testConfig(folder, {
        'sasl.enabled.mechanisms': 'OAUTHBEARER',
        'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(file).href,
        'sasl.oauthbearer.expected.audience': 'tidemark,kafka',
        'sasl.oauthbearer.expected.issuer': 'https://id.example',
        ...settings,
      }),
      silent,
    );
  const claims = { sub: 'ann', aud: 'kafka', iss: 'https://id.example', exp: NOW_SECONDS + 60 };
  const causeOf = async (token: string): Promise<string> => {
    const verified = await verify(token);
    return 'cause' in verified ? verified.cause : 'accepted';
  };

  before(async () => {
    issuer = await Issuer.create('one');
    writeFileSync(file, issuer.keySet);
    verifier = (await open())!;
  });
  after(() => rmSync(folder, { recursive: true }));

  it('accepts a signed token until it expires, with the difference between the clocks', async () => {
    expect(await verify(await issuer.sign(claims))).to.deep.equal({
      principal: 'User:ann',
      lifetimeMs: 90_000,
    });
    expect(await verify(await issuer.sign({ ...claims, exp: NOW_SECONDS - 29 }))).to.include({
      lifetimeMs: 1000,
    });
  });

  it('rejects tokens that are expired, not valid yet or for someone else', async () => {
    for (const [change, says] of [
      [{ exp: NOW_SECONDS - 30 }, '"exp" claim timestamp check failed'],
      [{ exp: undefined }, 'missing required "exp" claim'],
      [{ nbf: NOW_SECONDS + 31 }, '"nbf" claim timestamp check failed'],
      [{ aud: 'other' }, 'unexpected "aud" claim value'],
      [{ aud: undefined }, 'missing required "aud" claim'],
      [{ iss: 'https://evil.example' }, 'unexpected "iss" claim value'],
      [{ sub: undefined }, 'missing required "sub" claim'],
      [{ sub: '' }, '"sub" claim is not a name'],
      [{ sub: ['ann'] }, '"sub" claim is not a name'],
    ] as const) {
      expect(await causeOf(await issuer.sign({ ...claims, ...change })), says).to.equal(says);
    }
  });

  it('rejects tokens that anyone can make', async () => {
    const { sub, aud, iss, exp } = claims;
    const unsecured = new UnsecuredJWT({ sub, aud, iss, exp }).encode();
    expect(await causeOf(unsecured)).to.contain('"alg"');
    // The public key as the secret of an HMAC.
    const secret = new TextEncoder().encode(issuer.keySet);
    const symmetric = await new SignJWT(claims).setProtectedHeader({ alg: 'HS256', kid: 'one' }).sign(secret);
    expect(await causeOf(symmetric)).to.contain('"alg"');
    const { privateKey } = await generateKeyPair('ES256');
    const stranger = await new SignJWT(claims)
      .setProtectedHeader({ alg: 'ES256', kid: 'one' })
      .sign(privateKey);
    expect(await causeOf(stranger)).to.equal('signature verification failed');
    const signed = await issuer.sign(claims);
    for (const noise of ['', '.', '..', 'a.b.c', signed.slice(0, -4), `${'a'.repeat(70_000)}.b.c`]) {
      expect(await causeOf(noise), noise.slice(0, 10)).to.not.equal('accepted');
    }
  });

  it('uses new keys as soon as the file is replaced, and keeps the old ones if it is broken', async () => {
    const next = await Issuer.create('two');
    const old = await issuer.sign(claims);
    const current = await next.sign(claims);
    expect(await causeOf(current)).to.contain('no applicable key found');
    for (const broken of ['{"keys":', '{}', '{"keys":[]}', 'null']) {
      writeFileSync(file, broken);
      expect(await causeOf(old), broken).to.equal('accepted');
    }
    rmSync(file);
    expect(await causeOf(old)).to.equal('accepted');
    // A link to itself makes `stat` fail with another error than a missing file does.
    symlinkSync(file, file);
    expect(await causeOf(old)).to.equal('accepted');
    writeFileSync(`${file}.new`, next.keySet);
    renameSync(`${file}.new`, file);
    expect(await causeOf(current)).to.equal('accepted');
    expect(await causeOf(old)).to.contain('no applicable key found');
  });

  it('does not start without usable keys', async () => {
    const missing = pathToFileURL(join(folder, 'missing.json')).href;
    const rejected = await open({ 'sasl.oauthbearer.jwks.endpoint.url': missing }).catch(String);
    expect(rejected).to.contain('OAUTHBEARER has no usable keys').and.to.contain('missing.json');
  });
});
