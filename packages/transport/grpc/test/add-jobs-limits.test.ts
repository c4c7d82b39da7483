import { expect } from 'chai';
import { queueService } from '../src/definitions.ts';
import { decodeAddJobsRequest } from '../src/server/queue-service.ts';

function decode(...sizesMib: number[]) {
  const jobs = sizesMib.map((mib) => ({ data: Buffer.alloc(mib * 1024 * 1024) }));
  return decodeAddJobsRequest(queueService.AddJobs.requestSerialize({ queue: 'jobs', jobs }));
}

describe('a request of AddJobs', () => {
  it('may exceed 4 MiB only if it cannot be divided', () => {
    expect(decode(6).jobs).to.have.length(1);
    expect(() => decode(3, 3)).to.throw('divide its jobs');
    expect(() => decode(9)).to.throw('smaller jobs');
  });
});
