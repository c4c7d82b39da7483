import { expect } from 'chai';
import { webhookId, type PushedJob } from '../src/commands/push/webhook-request.ts';

describe('the webhook ID of a job', () => {
  it('is that of 0.2.0, so that a receiver recognizes a post that is repeated after an upgrade', () => {
    const origin = { topicId: 'AAAAAAAAAAAAAAAAAAAAAQ', partition: 2, offset: 1_001, leaderEpoch: 7 };
    const job = { group: 'mails', origin } as unknown as PushedJob;
    expect(webhookId(job)).to.equal('msg_9dc204e3587df59152fcf3c0b7ca9bea');
  });
});
