// Replies that are rejected before anything is sent.
import { Buffer } from 'node:buffer';
import { expect } from 'chai';
import type { ConsumerRecord } from '@tidemark/client';
import { rejection, startFixture, type Fixture } from '../fixture.ts';

describe('a reply', () => {
  let fixture: Fixture;
  beforeEach(async () => {
    fixture = await startFixture();
  });
  afterEach(() => fixture.stop());

  it('is rejected if it is neither text nor bytes, without recommending a serializer', async () => {
    const headers = [
      { key: 'kafka_replyTopic', value: Buffer.from('replies') },
      { key: 'kafka_correlationId', value: Buffer.from('1') },
    ];
    const request = { topic: 'prices', partition: 0, offset: 0, headers } as unknown as ConsumerRecord<
      Uint8Array,
      Uint8Array
    >;
    const { message } = await rejection(fixture.consumer().reply(request, { price: 3 } as unknown as string));
    expect(message).to.match(/INVALID_RECORD.*the reply is of type object; pass text or bytes/);
    expect(message).not.to.contain('Serializer');
  });
});
