// A broker repeats a write that was not confirmed. A refusal of that retry must not reach the caller, who
// would conclude that nothing was stored.
import { expect } from 'chai';
import { encodeUtf8 } from '@tidemark/core';
import { queueService } from '@tidemark/grpc';
import { callerScenario, type PlainCaller } from '@tidemark/simulation/fixtures';

const queue = 'jobs';
const WRITES = {
  AddJobs: (ann: PlainCaller, value: string) =>
    ann.call(queueService.AddJobs, { queue, jobs: [{ data: encodeUtf8(value) }] }),
  ProduceRecords: (ann: PlainCaller, value: string) => ann.produce(queue, value),
};

describe('a write whose ACL is revoked between its append and its commit', () => {
  for (const [name, write] of Object.entries(WRITES)) {
    callerScenario(`has an unknown outcome in ${name}`, async (ann, fixture) => {
      await fixture.admin.queues.create(queue, { partitions: 1 });
      expect(await write(ann, '1')).to.equal('OK');
      for (const host of fixture.hosts) fixture.stopReplicationFrom(host);
      const outcome = write(ann, '2');
      await fixture.pause(100);
      const acl = { host: '*', resourceType: 'topic', resourceName: queue, patternType: 'literal' } as const;
      await fixture.admin.security.createAcls([
        { ...acl, principal: 'User:*', operation: 'all', permission: 'allow' },
        { ...acl, principal: `User:${ann.process.name}`, operation: 'write', permission: 'deny' },
      ]);
      const error = await outcome;
      fixture.healLinks();
      await fixture.until(async () => (await fixture.values(queue)).includes('2'));
      expect(error).to.equal('REQUEST_TIMED_OUT');
      expect(await write(ann, '3')).to.equal('TOPIC_AUTHORIZATION_FAILED');
    });
  }
});
