import { expect } from 'chai';
import { failure, OFFSETS_TOPIC, type Failure } from '@tidemark/core';
import { ShareMemberVerifier } from '@tidemark/delivery';
import { ManualClock } from '../../../../foundation/async/test/manual-clock.ts';
import { SELF } from '../../../replica/test/replica-node.ts';

describe('the check whether a client is a member of its share group', () => {
  it('queries the coordinator every few seconds, and trusts known members while it is away', async () => {
    const clock = new ManualClock();
    let response: Failure | undefined;
    let requested = 0;
    const topic = { partitions: [{ leader: SELF }] };
    const members = new ShareMemberVerifier({
      self: SELF,
      clock,
      requests: { call: () => Promise.reject(new Error()), serve: () => undefined },
      image: () => ({ topicByName: (name: string) => (name === OFFSETS_TOPIC ? topic : undefined) }) as never,
      check: () => {
        requested += 1;
        return response;
      },
    });
    const check = async (memberId: string): Promise<string> =>
      (await members.check('workers', memberId))?.error ?? 'ok';
    expect(await check('a')).equal('ok');
    expect(await check('a')).equal('ok');
    expect(requested).equal(1);
    clock.stall(5_000);
    // The broker is still starting. Clients do not retry this error.
    response = failure('UNSUPPORTED_VERSION');
    expect(await check('a')).equal('ok');
    expect(await check('b')).equal('COORDINATOR_NOT_AVAILABLE');
    response = failure('UNKNOWN_MEMBER_ID');
    expect(await check('a')).equal('UNKNOWN_MEMBER_ID');
    response = failure('COORDINATOR_NOT_AVAILABLE');
    expect(await check('a')).equal('COORDINATOR_NOT_AVAILABLE');
  });
});
