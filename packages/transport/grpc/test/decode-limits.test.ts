import { expect } from 'chai';
import { UndecodableRequest } from '../src/server/decode-limits.ts';
import { serverLogService } from '../src/server/log-service.ts';
import { serverQueueService } from '../src/server/queue-service.ts';

const MIB = 1024 * 1024;
const methods = { ...serverLogService(), ...serverQueueService() };

/** Why the request is rejected. */
function reasonFor(name: string, request: object): string | undefined {
  const method = methods[name]!;
  const decoded: unknown = method.requestDeserialize(method.requestSerialize(request));
  return decoded instanceof UndecodableRequest ? decoded.reason : undefined;
}

const acknowledge = (bytes: number) => ({
  partitions: [{ acknowledgements: [{ result: Buffer.alloc(bytes) }] }],
});

describe('a request with parts of jobs', () => {
  const requests: Record<string, (bytes: number) => object> = {
    ShareAcknowledge: acknowledge,
    ShareStream: (bytes) => ({ calls: [{ acknowledge: acknowledge(bytes) }] }),
    AddParents: (bytes) => ({
      parents: [{ children: Array.from({ length: bytes / 256 }, () => ({ id: 'x'.repeat(256) })) }],
    }),
    AddFlow: (bytes) => ({ jobs: [{ job: { data: Buffer.alloc(bytes) } }] }),
  };
  for (const [name, request] of Object.entries(requests)) {
    it(`can have up to 4 MiB in ${name}`, () => {
      expect(reasonFor(name, request(3 * MIB))).to.equal(undefined);
      expect(reasonFor(name, request(4 * MIB))).to.contain(`above the limit of ${4 * MIB}`);
    });
  }

  it('has the usual limit for what grows when it is decoded @extended', () => {
    const acknowledgements = [{ types: new Array<number>(MIB).fill(1) }];
    expect(reasonFor('ShareAcknowledge', { partitions: [{ acknowledgements }] })).to.contain(
      `above the limit of ${MIB}`,
    );
  });
});
