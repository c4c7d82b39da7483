import { expect } from 'chai';
import { TidemarkError, type ErrorName } from '@tidemark/core';
import { QueueDeclaration } from '../../src/connect/queue-declaration.ts';
import { TestClock } from '../fakes/test-clock.ts';

describe('the declaration of a queue whose topic was created again', () => {
  /** The number of requests for three jobs, if the first request fails. */
  async function requestsAfter(error: ErrorName): Promise<number> {
    let count = 0;
    const declare = () =>
      count++ === 0
        ? Promise.reject(new TidemarkError(error, 'planned'))
        : Promise.resolve({ optionsError: undefined });
    const declaration = new QueueDeclaration('jobs', { declare }, new TestClock(0));
    for (const topicId of ['old', 'new', 'new', 'new'])
      await declaration.usesTopic(topicId)?.catch(() => undefined);
    return count;
  }

  it('is repeated after a timeout, but not without permission', async () => {
    expect(await requestsAfter('REQUEST_TIMED_OUT')).to.equal(2);
    expect(await requestsAfter('TOPIC_AUTHORIZATION_FAILED')).to.equal(1);
  });
});
