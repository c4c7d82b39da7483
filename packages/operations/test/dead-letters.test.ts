import { expect } from 'chai';
import type { Admin } from '@tidemark/client';
import { TidemarkError } from '@tidemark/core';
import { deletedTopicCheck } from '../src/dead-letters/dead-letters.ts';

describe('the origin of a dead letter', () => {
  it('is in a deleted topic if there is none with its name and ID', async () => {
    const topics = [
      { name: 'jobs', topicId: 'new' },
      { name: 'gone', error: new TidemarkError('UNKNOWN_TOPIC_OR_PARTITION') },
      { name: 'secret', error: new TidemarkError('TOPIC_AUTHORIZATION_FAILED') },
    ];
    const admin = { describeTopics: () => Promise.resolve(topics) } as unknown as Admin;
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
