import { expect } from 'chai';
import type { Admin, RecordsToRedeliver } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { deletedTopicCheck } from '../src/dead-letters/dead-letters.ts';
import { redeliverRecords } from '../src/dead-letters/redeliver-records.ts';

describe('the origin of a dead letter', () => {
  it('is in a deleted topic if there is none with its name and ID', async () => {
    const topics = [
      { name: 'jobs', topicId: 'new' },
      { name: 'gone', error: new TidemarkError('UNKNOWN_TOPIC_OR_PARTITION') },
      { name: 'secret', error: new TidemarkError('TOPIC_AUTHORIZATION_FAILED') },
    ];
    const admin = { topics: { describeMany: () => Promise.resolve(topics) } } as unknown as Admin;
    const isDeleted = await deletedTopicCheck(admin, ['jobs:0:1', 'gone:0:1', 'secret:0:1']);
    const check = (topic: string, topicId: string): boolean => isDeleted({ origin: `${topic}:0:1`, topicId });
    expect([check('jobs', 'old'), check('gone', 'old')]).deep.equal([true, true]);
    expect([check('jobs', 'new'), check('jobs', ''), check('secret', 'old')]).deep.equal([
      false,
      false,
      false,
    ]);
  });
});

describe('resending many records', () => {
  const offsets = Array.from({ length: 5_001 }, (_, at) => at);

  async function resend(abortAfterRequests: number) {
    const requests: (readonly number[])[] = [];
    const controller = new AbortController();
    const admin = {
      groups: {
        describeShareRecord: () => Promise.resolve({ state: 'archived' }),
        redeliverRecords(_groupId: string, [records]: readonly RecordsToRedeliver[]) {
          if (requests.push(records!.offsets) === abortAfterRequests) controller.abort();
          return Promise.resolve();
        },
      },
    } as unknown as Admin;
    const context = {
      admin,
      brokerTimeoutMs: 1,
      signal: controller.signal,
      clientOptions: () => expect.fail('needs no consumer'),
    };
    const named = [...offsets, 0].map((offset) => ({ topic: 'mails', partition: 0, offset }));
    const error = await redeliverRecords(context, 'mailers', named).catch(String);
    return { requests, error };
  }

  it('sends each one once, in requests that brokers accept', async () => {
    const { requests } = await resend(Infinity);
    expect(requests.flat()).deep.equal(offsets);
    for (const request of requests) expect(request.length).at.most(5_000);
  });

  it('stops when it is interrupted, and says how far it got', async () => {
    const { requests, error } = await resend(2);
    expect(requests).length(2);
    expect(error).contain('only the first 1000 records of mails:0 were sent again: interrupted');
  });
});
