// Arguments of `Admin.schedules` that are rejected before a request is sent.
import { expect } from 'chai';
import { Admin } from '@tidemark/client/admin';
import { seededRandom } from '../fakes/test-clock.ts';
import { rejection, startFixture, type Fixture } from '../fixture.ts';

describe('Admin.schedules', () => {
  let fixture: Fixture;
  let admin: Admin;
  beforeEach(async () => {
    fixture = await startFixture();
    admin = new Admin({ brokers: fixture.cluster.bootstrap, clock: fixture.clock, random: seededRandom() });
  });
  afterEach(async () => {
    await admin.close();
    await fixture.stop();
  });

  it('names the fields that identify a record or a partition if it gets something else', async () => {
    const { schedules } = admin;
    const message = async (call: Promise<unknown>): Promise<string> => (await rejection(call)).message;
    const id = 'pass an object with { topic, partition, offset }';
    expect(await message(schedules.cancel('m:1:4' as never))).to.contain(`the argument is 'm:1:4'; ${id}`);
    expect(await message(schedules.cancel({ topic: 'm', partition: 1 } as never))).to.contain(id);
    expect(await message(schedules.reschedule('m:1:4' as never, 0))).to.contain(id);
    expect(await message(schedules.list('m' as never))).to.contain('with { topic, partition }');
  });
});
