// A commit that waiting cannot help either fails at once with its reason, or passes the limit.
import { expect } from 'chai';
import { addMail, commitScenario, failureOf, range, type ClientFixture } from '@tidemark/simulation/fixtures';

/** This is enough for about 170 IDs of one queue. */
const FEW_IDS = { jobs: { maxIdBytes: 65_536 } };

async function replaceMailsByTopic({ admin }: ClientFixture): Promise<void> {
  await admin.queues.delete('mails');
  await admin.topics.create({ name: 'mails', partitions: 1 });
}

async function forbidCreating(
  { admin }: ClientFixture,
  resourceName: string,
  principal: string,
): Promise<void> {
  const acl = { resourceType: 'topic', resourceName, patternType: 'literal', host: '*' };
  await admin.security.createAcls([
    { ...acl, principal: 'User:*', operation: 'all', permission: 'allow' },
    { ...acl, principal, operation: 'create', permission: 'deny' },
    {
      ...acl,
      resourceType: 'cluster',
      resourceName: 'kafka-cluster',
      principal: 'User:ANONYMOUS',
      operation: 'all',
      permission: 'allow',
    },
  ]);
}

describe('a commit for a queue that a plain topic has replaced @extended', () => {
  commitScenario('rejects its transaction', async ({ tidemark }, fixture) => {
    const mails = tidemark.queue('mails');
    const add = () => tidemark.transaction((transaction) => mails.add(1, { transaction }));
    await add();
    await replaceMailsByTopic(fixture);
    expect(await failureOf(add())).to.include('adopt');
    expect(await fixture.values('mails')).to.deep.equal([]);
  });

  commitScenario(
    'fails its job, also if the worker has only declared the queue before',
    async (s, fixture) => {
      const mails = s.work().tidemark.queue('mails');
      await mails.pause();
      await replaceMailsByTopic(fixture);
      await s.add('a');
      await s.expectRejected('a', 'adopt');
      expect(await fixture.values(mails.name)).to.deep.equal([]);
    },
  );
});

describe('the commit of a job fails at once @extended', () => {
  for (const kind of ['node', 'worker', 'topic'] as const) {
    const what = { node: 'queue', worker: 'queue on a stream', topic: 'topic' }[kind];
    commitScenario(`for a deleted ${what} that it may not create`, async (s, fixture) => {
      if (kind === 'worker') s.workOnStream();
      else if (kind === 'node') s.work();
      else {
        const { tidemark } = s.work(({ transaction }): unknown => topic.send(1, { transaction }));
        const topic = tidemark.topic('mails');
      }
      await s.add('a');
      await s.expectCompleted('a');
      await forbidCreating(fixture, 'mails', kind === 'worker' ? 'User:gateway-worker' : 'User:gateway-node');
      await fixture.admin[kind === 'topic' ? 'topics' : 'queues'].delete('mails');
      await s.add('b');
      await s.expectRejected('b', 'AUTHORIZATION_FAILED');
    });
  }

  for (const [limit, constants, options] of [
    ['the limit per partition', { schedules: { maxWaitingRecords: 200 } }, () => ({ delay: '1h' as const })],
    ['the 65536 bytes for job IDs', FEW_IDS, (at: number) => ({ id: `${at}` })],
  ] as const) {
    commitScenario(
      `if its batches together exceed ${limit}`,
      async (s) => {
        s.work(({ transaction }, tidemark) => {
          const mails = tidemark.queue('mails', { partitions: 1 });
          for (const at of range(400)) void mails.add('x'.repeat(8_000), { ...options(at), transaction });
        });
        await s.add('a');
        await s.expectRejected('a', limit);
      },
      [],
      constants,
    );
  }

  commitScenario('for an unroutable record', async (s, fixture) => {
    await s.tidemark.queue('mails').bind('events', 'mail.*');
    await fixture.configureTopic('events', { 'unroutable.policy': 'reject' });
    s.work(({ transaction }, tidemark) =>
      tidemark.topic('events').send(1, { routingKey: 'other', transaction }),
    );
    await s.add('a');
    await s.expectRejected('a', 'no binding');
  });

  commitScenario('and says what to do about the response of fetch', async (s) => {
    s.work(() => new Response('sent'));
    await s.add('a');
    await s.expectRejected('a', 'await the last call');
  });
});

describe('a queue that adds to itself does not deadlock @extended', () => {
  commitScenario(
    'when its waiting jobs have all its memory for IDs',
    async (s) => {
      const steps = s
        .start('producer', 1_000)
        .tidemark.queue<number>('steps', { partitions: 1, deduplicationWindow: 0 });
      for (let at = 0; (await failureOf(steps.add(1, { id: `${at}` }))) === 'no error';) at++;
      steps.process(
        ({ id, data, transaction }) => data === 1 && void steps.add(2, { id: `${id}-next`, transaction }),
      );
      await steps.wait('20', { timeout: 10_000 });
    },
    [],
    FEW_IDS,
  );

  commitScenario('when its parents fill keepFinished', async ({ tidemark }) => {
    const steps = tidemark.queue<string>('steps', { keepFinished: { bytes: 1024 * 1024 } });
    const children = range(2).map(() => ({ queue: steps, data: 'large' }));
    steps.process(({ data, transaction }) => {
      if (data === 'first')
        void tidemark.addFlow({ queue: steps, id: 'next', children: [{ queue: steps }] }, { transaction });
      return data === 'large' ? 'x'.repeat(600_000) : 0;
    });
    await tidemark.addFlow({ queue: steps, id: 'first', data: 'first', children });
    await steps.wait('first', { timeout: 10_000 });
    await steps.wait('next');
  });
});

describe('the commit of a job @extended', () => {
  commitScenario(
    'fits its timeout to transaction.max.timeout.ms',
    async (s) => {
      s.work();
      await s.add('a');
      await s.orders.wait('a', { timeout: 5_000 });
    },
    ['transaction.max.timeout.ms=5000'],
  );

  for (const isFlow of [false, true])
    commitScenario(
      `does not fill other topics with aborted records while its ${isFlow ? 'flow' : 'job'} waits`,
      async (s, fixture) => {
        await fixture.admin.queues.create('mails');
        await fixture.configureTopic('mails', { 'access.mode': 'read-only' });
        const audit = s.tidemark.topic('audit', { partitions: 1 });
        await audit.send('first');
        s.work((job, tidemark) => {
          const { transaction } = job;
          void tidemark.topic('audit').send(1, { transaction });
          if (isFlow)
            void tidemark.addFlow({ queue: 'mails', children: [{ queue: 'mails' }] }, { transaction });
          else addMail(job, tidemark);
        });
        await s.add('a');
        await s.blocked('a');
        await fixture.pause(3_000);
        await fixture.configureTopic('mails', { 'access.mode': null });
        await s.expectCompletedOnce('a');
        expect((await fixture.records('audit'))[1]!.offset).to.be.at.most(3);
      },
    );
});
