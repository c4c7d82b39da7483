// Requests whose reply topic is forbidden or deleted.
import { expect } from 'chai';
import { Producer, ShareConsumer, Requester, stringDeserializer } from '@tidemark/client';
import { ClientFixture, failureOf } from './client-fixture.ts';

/** A topic with an ACL is closed for all other operations. */
async function topicFor(
  fixture: ClientFixture,
  name: string,
  operation: 'describe' | 'read' | 'write',
): Promise<void> {
  await fixture.admin.topics.create({ name });
  await fixture.admin.security.createAcls([
    {
      principal: 'User:*',
      host: '*',
      patternType: 'literal',
      permission: 'allow',
      resourceType: 'topic',
      resourceName: name,
      operation,
    },
  ]);
}

describe('the reply topic of a request', () => {
  it('must be writable for the producer, or readable and meant for replies', () =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.topics.create({ name: 'jobs' });
      await topicFor(fixture, 'payments', 'read');
      await topicFor(fixture, 'inbox', 'write');
      await topicFor(fixture, 'annReplies', 'read');
      await topicFor(fixture, 'bob-replies', 'describe');
      for (const name of ['survey-responses', 'auto-reply-rules']) await topicFor(fixture, name, 'read');
      const producer = new Producer({ ...fixture.main.options, config: { 'compression.type': 'gzip' } });
      const headersFor = (topics: readonly string[]) =>
        topics.map((value) => ({ key: 'kafka_replyTopic', value }));
      const send = (...topics: string[]): Promise<string> =>
        failureOf(producer.send({ topic: 'jobs', value: topics.join(), headers: headersFor(topics) }));
      expect(await send('payments')).to.match(/TOPIC_AUTHORIZATION_FAILED.*may not write to topic payments/);
      expect(await send('inbox', 'payments')).to.contain('may not write to topic payments');
      expect(await send('payments', 'inbox')).to.contain('may not write to topic payments');
      expect(await send('bob-replies')).to.contain('may not read topic bob-replies');
      expect(await send('survey-responses')).to.contain('may not write');
      expect(await send('auto-reply-rules')).to.contain('may not write');
      await send('inbox');
      await send('annReplies');
      expect(await fixture.values('jobs')).to.deep.equal(['inbox', 'annReplies']);
      const recurring = {
        topic: 'jobs',
        partition: 0,
        name: 'daily',
        cron: '0 0 3 * * ?',
        headers: headersFor(['payments']),
      };
      expect(await failureOf(fixture.admin.schedules.putRecurring(recurring))).to.contain(
        'may not write to topic payments',
      );
    }));

  it('of a recurring record must stay usable for its owner', () =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.topics.create({ name: 'jobs' });
      await fixture.admin.topics.create({ name: 'inbox' });
      const at = { topic: 'jobs', partition: 0 };
      const headers = { kafka_replyTopic: 'inbox' };
      await fixture.admin.schedules.putRecurring({
        ...at,
        name: 'ping',
        cron: '* * * * * ?',
        value: 'ping',
        headers,
      });
      await fixture.admin.topics.delete('inbox');
      await topicFor(fixture, 'inbox', 'describe');
      await fixture.main.pause(2_000);
      const { length } = await fixture.values('jobs');
      await fixture.main.pause(3_000);
      expect(await fixture.values('jobs')).to.have.length(length);
      const [record] = await fixture.admin.schedules.listRecurring(at);
      expect(record?.pauseReason).to.contain('may not write to topic inbox');
    }));

  it('must be readable before the request is sent', () =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.topics.create({ name: 'jobs' });
      await topicFor(fixture, 'replies', 'write');
      const failure = await failureOf(
        new Requester(fixture.main.options).request({ topic: 'jobs', value: 'ping' }),
      );
      expect(failure).to.match(/TOPIC_AUTHORIZATION_FAILED.*may not read topic replies/);
      expect(await fixture.values('jobs')).to.deep.equal([]);
    }));

  it('fails the waiting requests when it is deleted, and is created again for the next one', () =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.topics.create({ name: 'jobs' });
      await fixture.configureGroup('workers', { 'share.auto.offset.reset': 'earliest' });
      const worker = new ShareConsumer({
        ...fixture.process('worker').options,
        groupId: 'workers',
        topics: ['jobs'],
      });
      let requests = 0;
      void worker.run((job) => (++requests === 2 ? undefined : worker.reply(job, 'pong')));
      const requester = new Requester({ ...fixture.main.options, replyDeserializer: stringDeserializer });
      const request = async (): Promise<string | null> => (await requester.request({ topic: 'jobs' })).value;
      expect(await request()).to.equal('pong');
      const failure = failureOf(request());
      await fixture.until(() => requests === 2);
      await fixture.admin.topics.delete('replies');
      expect(await failure).to.match(/UNKNOWN_TOPIC_OR_PARTITION: the reply cannot be read/);
      expect(await request()).to.equal('pong');
    }));
});
