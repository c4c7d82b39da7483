// Authentication on a Kafka listener, message by message.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { status, type ServiceError } from '@grpc/grpc-js';
import { expect } from 'chai';
import { Kafka, logLevel } from 'kafkajs';
import { errorTable } from '@tidemark/core';
import { clusterService } from '@tidemark/grpc';
import { temporaryFolder, withStoppedClock } from '../../broker/test/harness.ts';
import { Issuer } from '../../broker/test/issuer.ts';
import { SecuredBroker } from '../../broker/test/security-harness.ts';
import { fetch, metadata, saslAuthenticate, saslHandshake } from '../src/generated/apis.ts';
import { framed, RawClient } from './raw-client.ts';

const inAMinute = (): number => Math.floor(Date.now() / 1000) + 60;
const bearer = (token: string, start = 'n,,'): Buffer =>
  Buffer.from(`${start}\x01auth=Bearer ${token}\x01extra=1\x01\x01`);

describe('SASL on a Kafka listener', () => {
  let secured: SecuredBroker;
  let issuer: Issuer;
  const clients: RawClient[] = [];

  before(async () => {
    const folder = temporaryFolder();
    issuer = await Issuer.create();
    writeFileSync(join(folder, 'jwks.json'), issuer.keySet);
    secured = await SecuredBroker.start(
      {
        listeners: 'CLIENT://127.0.0.1:0,CLIENT_SASL://127.0.0.1:0,KAFKA://127.0.0.1:0,HTTP://127.0.0.1:0',
        'listener.security.protocol.map': 'CLIENT_SASL:SASL_PLAINTEXT,KAFKA:SASL_PLAINTEXT',
        'sasl.enabled.mechanisms': 'OAUTHBEARER,PLAIN,SCRAM-SHA-256',
        'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(join(folder, 'jwks.json')).href,
        'sasl.oauthbearer.expected.audience': 'tidemark',
        'sasl.oauthbearer.clock.skew.seconds': '0',
      },
      folder,
    );
  });
  after(async () => {
    for (const { socket } of clients) socket.destroy();
    await secured.stop();
  });

  const connected = async (): Promise<RawClient> => {
    const client = await RawClient.connect(secured.port('KAFKA'));
    clients.push(client);
    return client;
  };
  const tokenOf = (sub: string, rest: object = {}): Promise<string> =>
    issuer.sign({ sub, aud: 'tidemark', exp: inAMinute(), ...rest });
  const authenticate = async (client: RawClient, mechanism: string, authBytes: Uint8Array) => {
    expect((await client.call(saslHandshake, 1, { mechanism })).errorCode).to.equal(0);
    return client.call(saslAuthenticate, 2, { authBytes });
  };

  describe('with a JWT', () => {
    it('authenticates for as long as the token is valid', async () => {
      const client = await connected();
      const response = await authenticate(client, 'OAUTHBEARER', bearer(await tokenOf('ann'), 'n,a=ann,'));
      expect(response).to.include({ errorCode: 0, errorMessage: null });
      expect(response.sessionLifetimeMs).to.be.within(1, 60_000);
      expect((await client.call(metadata, 1, { topics: [] })).brokers).to.have.length(1);
    });

    it('says what is wrong with a token, and closes the connection', async () => {
      for (const [message, says] of [
        [bearer(await tokenOf('ann', { exp: 1 })), '"exp" claim timestamp check failed'],
        [bearer(await tokenOf('ann'), 'n,a=bob,'), 'the token belongs to User:ann, not to User:bob'],
      ] as const) {
        const client = await connected();
        const first = await authenticate(client, 'OAUTHBEARER', message);
        expect(first.errorCode).to.equal(0);
        expect(Buffer.from(first.authBytes).toString()).to.equal('{"status":"invalid_token"}');
        // The client confirms the error with a single byte (RFC 7628, section 3.2.3).
        const last = await client.call(saslAuthenticate, 2, { authBytes: Buffer.from('\x01') });
        expect(last.errorCode).to.equal(errorTable.SASL_AUTHENTICATION_FAILED.code);
        expect(last.errorMessage).to.contain(says);
        await client.closed;
      }
      const client = await connected();
      const { errorCode } = await authenticate(client, 'OAUTHBEARER', Buffer.from('n,,auth=Bearer x'));
      expect(errorCode).to.equal(errorTable.SASL_AUTHENTICATION_FAILED.code);
      await client.closed;
    });

    it('closes an expired connection at its next request, and keeps it if the client authenticates again', async () => {
      const [expiring, renewed] = [await connected(), await connected()];
      await withStoppedClock(async (nowMs) => {
        const token = await tokenOf('ann', { exp: nowMs / 1000 + 0.05 });
        for (const client of [expiring, renewed]) {
          const response = await authenticate(client, 'OAUTHBEARER', bearer(token));
          expect(response.sessionLifetimeMs).to.be.within(1, 50);
        }
      });
      const useUntilClosed = async (): Promise<never> => {
        for (;;) await expiring.call(metadata, 1, { topics: [] });
      };
      expect(await useUntilClosed().catch(String)).to.contain('the broker closed the connection');
      const { errorCode } = await authenticate(renewed, 'OAUTHBEARER', bearer(await tokenOf('ann')));
      expect(errorCode).to.equal(0);
      expect((await renewed.call(metadata, 1, { topics: [] })).brokers).to.have.length(1);
    });

    it('does not let a connection change its user', async () => {
      const client = await connected();
      await authenticate(client, 'OAUTHBEARER', bearer(await tokenOf('ann')));
      const other = await authenticate(client, 'OAUTHBEARER', bearer(await tokenOf('bob')));
      expect(other.errorCode).to.equal(errorTable.SASL_AUTHENTICATION_FAILED.code);
      expect(other.errorMessage).to.equal(
        'the connection belongs to User:ann; open another one for User:bob',
      );
      await client.closed;
    });

    it('responds to pending requests before it authenticates a client again', async () => {
      await secured.broker.createTopic('orders');
      const who = { principal: 'User:ann', resourceName: 'orders' };
      await secured.allow({ ...who, resourceType: 'topic', operation: 'read' });
      const client = await connected();
      await authenticate(client, 'OAUTHBEARER', bearer(await tokenOf('ann')));
      const partition = { partition: 0, currentLeaderEpoch: -1, fetchOffset: 0, partitionMaxBytes: 1 };
      const authBytes = bearer(await tokenOf('ann'));
      const sent = [
        client.send(fetch, 4, {
          replicaId: -1,
          maxWaitMs: 20,
          minBytes: 1,
          maxBytes: 1,
          isolationLevel: 0,
          topics: [{ topic: 'orders', partitions: [partition] }],
        } as never),
        client.send(saslHandshake, 1, { mechanism: 'OAUTHBEARER' }),
        client.send(saslAuthenticate, 2, { authBytes }),
        client.send(metadata, 1, { topics: [] }),
      ];
      const received = [
        await client.receive(fetch, 4),
        await client.receive(saslHandshake, 1),
        await client.receive(saslAuthenticate, 2),
        await client.receive(metadata, 1),
      ];
      expect(received.map(({ correlationId }) => correlationId)).to.deep.equal(sent);
    });

    it('accepts the tokens of kafkajs', async () => {
      const oauthBearerProvider = async () => ({ value: await tokenOf('ann') });
      const admin = new Kafka({
        brokers: [`127.0.0.1:${secured.port('KAFKA')}`],
        logLevel: logLevel.NOTHING,
        sasl: { mechanism: 'oauthbearer', oauthBearerProvider },
      }).admin();
      await admin.connect();
      expect((await admin.describeCluster()).brokers).to.have.length(1);
      await admin.disconnect();
    });

    it('serves gRPC clients that send the token with each call', async () => {
      const describe_ = (token: string): Promise<unknown> =>
        secured
          .caller('CLIENT_SASL', { authorization: `Bearer ${token}` })
          .call(clusterService.DescribeCluster, { allowStale: true })
          .then(
            () => 'served',
            (error: unknown) => (error as ServiceError).code,
          );
      const token = await tokenOf('ann');
      expect(await describe_(token)).to.equal('served');
      expect(await describe_(token)).to.equal('served');
      expect(await describe_(await tokenOf('ann', { aud: 'other' }))).to.equal(status.UNAUTHENTICATED);
    });
  });

  it('does not receive large requests before the client has authenticated', async () => {
    const client = await connected();
    client.socket.write(framed(Buffer.alloc(0), 524_289));
    await client.closed;
    const known = await connected();
    await authenticate(known, 'OAUTHBEARER', bearer(await tokenOf('ann')));
    const topic = { name: 'x'.repeat(30_000), topicId: '' };
    await known.call(metadata, 1, { topics: Array.from({ length: 20 }, () => topic) });
  });

  it('accepts the bare messages of clients that predate SaslAuthenticate', async () => {
    await secured.createUser('old', 'secret');
    const login = async (password: string): Promise<RawClient> => {
      const client = await connected();
      expect((await client.call(saslHandshake, 0, { mechanism: 'PLAIN' })).errorCode).to.equal(0);
      client.sendFrame(Buffer.from(`\0old\0${password}`));
      return client;
    };
    const client = await login('secret');
    expect(await client.receiveFrame()).to.have.length(0);
    expect((await client.call(metadata, 1, { topics: [] })).brokers).to.have.length(1);
    await (
      await login('wrong')
    ).closed;
  });
});
