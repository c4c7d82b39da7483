// Tests the overlap period of a password rotation with a simulated clock: exchanges, their sessions, and
// failed logins.

import { expect } from 'chai';
import {
  acceptedScramCredentials,
  EMPTY_ACCESS_IMAGE,
  scramKey,
  type AccessImage,
  type ScramCredential,
} from '@tidemark/controller';
import { scramMechanisms, type Clock, type ScramMechanism } from '@tidemark/core';
import { parseClientFirst, ScramClient, scramKeysOf } from '@tidemark/net';
import { AuthenticationThrottle } from '../src/security/authentication-throttle.ts';
import { ScramExchanges } from '../src/security/scram-exchanges.ts';
import { TokenSessions } from '../src/security/token-sessions.ts';

const ENDS_AT_MS = 5_000;

class Login {
  nowMs = 1_000;
  access: AccessImage = EMPTY_ACCESS_IMAGE;
  readonly mechanism: ScramMechanism;
  readonly clock: Clock = {
    wallMs: () => this.nowMs,
    monotonicMs: () => this.nowMs,
    setTimer: (_, callback) => {
      queueMicrotask(callback);
      return { cancel: () => undefined };
    },
  };
  readonly credentialsOf = (user: string, mechanism: ScramMechanism) =>
    acceptedScramCredentials(this.access, user, mechanism, this.nowMs);
  readonly exchanges = new ScramExchanges(this.clock, () => this.access);
  readonly sessions = new TokenSessions({
    clock: this.clock,
    lifetimeMs: 0,
    credentialsOf: this.credentialsOf,
  });

  constructor(mechanism: ScramMechanism) {
    this.mechanism = mechanism;
  }

  async setPassword(password: string): Promise<void> {
    const credential = await this.#credential(password);
    this.access = { ...this.access, scram: this.access.scram.set(scramKey(credential), credential) };
  }

  async rotateTo(password: string): Promise<void> {
    const before = this.access.scram.get(scramKey({ user: 'ann', mechanism: this.mechanism }))!;
    const credential = await this.#credential(password, before.salt);
    const previous = { ...before, expiresAtMs: ENDS_AT_MS };
    this.access = {
      ...this.access,
      scram: this.access.scram.set(scramKey(credential), credential),
      previousScram: this.access.previousScram.set(scramKey(credential), previous),
    };
  }

  /** Returns the token, or undefined for a wrong password. */
  async as(user: string, password: string): Promise<string | undefined> {
    const client = new ScramClient(this.mechanism, user, password);
    const started = this.exchanges.start(this.mechanism, parseClientFirst(client.first), 'a')!;
    const finished = this.exchanges.finish(started.exchangeId, await client.final(started.serverFirst));
    if (finished === undefined) return undefined;
    expect(client.isServer(finished.serverFinal), 'server signature').to.equal(true);
    return this.sessions.open(`User:${user}`, finished.credential);
  }

  async #credential(password: string, salt?: Uint8Array): Promise<ScramCredential> {
    const keys = await scramKeysOf(this.mechanism, password, 4096, salt);
    return { user: 'ann', mechanism: this.mechanism, ...keys };
  }
}

describe('password rotation', () => {
  for (const mechanism of scramMechanisms) {
    it(`accepts the old and the new password until the overlap ends, with ${mechanism}`, async () => {
      const login = new Login(mechanism);
      await login.setPassword('old');
      const before = (await login.as('ann', 'old'))!;
      await login.rotateTo('new');
      login.nowMs = ENDS_AT_MS - 1;
      const during = (await login.as('ann', 'old'))!;
      const current = (await login.as('ann', 'new'))!;
      expect(await login.as('ann', 'other')).to.equal(undefined);
      expect(await login.as('nobody', 'old')).to.equal(undefined);
      for (const token of [before, during, current])
        expect(login.sessions.find(token)).to.not.equal(undefined);
      login.nowMs = ENDS_AT_MS;
      expect(login.sessions.find(before)).to.equal(undefined);
      expect(login.sessions.find(during)).to.equal(undefined);
      expect(login.sessions.find(current)?.principal).to.equal('User:ann');
      expect(await login.as('ann', 'old')).to.equal(undefined);
      expect(await login.as('ann', 'new')).to.not.equal(undefined);
    });
  }

  it('resets the count of failed logins when the overlap begins and ends, but not in between', async () => {
    const login = new Login('SCRAM-SHA-256');
    await login.setPassword('old');
    const limit = new AuthenticationThrottle(login.clock, 0, (user) =>
      scramMechanisms.flatMap((mechanism) => login.credentialsOf(user, mechanism)),
    );
    const lockOut = async (): Promise<void> => {
      for (let failures = 0; failures < 30; failures++) await limit.failed('a', 'ann');
      expect(limit.waitMs('a', 'ann')).to.be.above(0);
    };
    await lockOut();
    await login.rotateTo('new');
    expect(limit.waitMs('a', 'ann')).to.equal(0);
    await lockOut();
    login.nowMs = ENDS_AT_MS - 1;
    expect(limit.waitMs('a', 'ann')).to.be.above(0);
    login.nowMs = ENDS_AT_MS;
    expect(limit.waitMs('a', 'ann')).to.equal(0);
  });
});
