// Logins, permissions and quotas.
import { expect } from 'chai';
import { until } from '../../../eventually.ts';
import { Authority } from '../../certificates.ts';
import { failureOf, MIB, records, WRITES, type Subject } from '../scenario.ts';

export const security: Subject = {
  title: 'Security',
  scenarios: [
    {
      promise: 'logs in with a token, and fails with a wrong login or authority',
      async check({ topic, open, loginOf, folder, stored }) {
        const login = await loginOf('ann');
        await open(login).send(topic, 1);
        for (const wrong of [{ password: 'wrong' }, { ...login, token: 'wrong' }])
          expect(await failureOf(open(wrong).send(topic, 2))).to.include({ kind: 'Authentication' });
        const suspicious = open({ caFile: new Authority(folder, topic).file, sendTimeoutMs: 2000 });
        await until(async () => /certificate/i.test((await failureOf(suspicious.send(topic, 3))).message));
        expect(await stored(topic)).to.deep.equal([1]);
      },
    },
    {
      promise: 'outlasts a token provider that fails for a while',
      async check({ topic, queue, open, loginOf }) {
        const client = open({ ...(await loginOf('ann')), tokenFailures: 3 });
        client.work(queue, () => 'done');
        await client.send(topic, 1);
        expect(await client.wait(queue, await client.add(queue, '', 1))).to.equal('done');
        client.requireRunning();
      },
    },
    {
      promise: 'reports a missing ACL from every call',
      async check({ client, topic, queue, open, loginOf }) {
        await client.add(queue, 'one', 1);
        const stranger = open(await loginOf('stranger'));
        const calls = [
          stranger.send(topic, 1),
          stranger.transaction([{ topic, data: 1 }]),
          stranger.read(topic),
          stranger.add(queue, 'two', 2),
          stranger.wait(queue, 'one'),
        ];
        const failures = [
          ...(await Promise.all(calls.map(failureOf))),
          ...(await stranger.produce(topic, records(0, 1))),
        ];
        expect(failures).to.have.length(6);
        for (const failure of failures) {
          expect(failure).to.have.property('kind', 'PermissionDenied');
          expect(failure.name).to.match(/^(TOPIC|GROUP|TRANSACTIONAL_ID)_AUTHORIZATION_FAILED$/);
        }
      },
    },
    {
      promise: 'needs only the permissions of `tidemark app create`',
      async check({ topic, queue, open, loginOf, broker, stored }) {
        const copies = `${topic}-copy`;
        await broker.cli(
          `app create ${topic} --produce ${topic} --produce ${copies} --consume ${topic} --add-jobs ${queue} --work ${queue}`,
        );
        const app = open(await loginOf(topic));
        expect(await app.produce(topic, records(0, 2))).to.deep.equal([]);
        app.transform(topic, topic, ({ data }) =>
          data === 0 ? Promise.reject(new Error('bad record')) : [{ topic: copies, data }],
        );
        await app.until(async () => (await stored(copies)).length === 1);
        expect(await stored(`${topic}-dead`)).to.deep.equal([0]);
        app.work(queue, () => 'done');
        await app.add(queue, 'one', 1);
        expect(await app.wait(queue, 'one')).to.equal('done');
      },
    },
    {
      promise: 'waits for a quota, and does not call again during a pushback',
      async check({ proxy, topic, open, loginOf, broker, stored }) {
        await broker.cli(`acl add --allow User:${topic} --topic ${topic} --operation write`);
        await broker.cli(`quota set --user ${topic} --set producer_byte_rate=2000`);
        const login = await loginOf(topic);
        const patient = open(login);
        for (const data of ['x'.repeat(24_000), 1]) await patient.send(topic, data);
        expect(await stored(topic)).to.have.length(2);

        // After this record, the quota is exceeded for over ten minutes.
        patient.send(topic, 'x'.repeat(2 * MIB)).catch(() => undefined);
        await until(async () => (await stored(topic)).length === 3);
        await patient.kill();
        const hasty = open({ ...login, sendTimeoutMs: 3000 });
        await until(async () => {
          proxy.calls.length = 0;
          const { kind, name } = await failureOf(hasty.send(topic, 3));
          expect(kind).to.equal('Unavailable');
          return name === 'THROTTLING_QUOTA_EXCEEDED';
        });
        expect(proxy.calls.filter((method) => WRITES.test(method)).length).to.be.at.most(2);
      },
    },
  ],
};
