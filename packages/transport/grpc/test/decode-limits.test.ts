import { expect } from 'chai';
import { entryLimits } from '@tidemark/net';
import { UndecodableRequest, type PricedMethod } from '../src/server/decode-limits.ts';
import { serverLogService } from '../src/server/log-service.ts';
import { serverQueueService } from '../src/server/queue-service.ts';

const MIB = 1024 * 1024;
const methods = { ...serverLogService(), ...serverQueueService() };

/** Why the request is rejected. */
function reasonFor(name: string, request: object, service = methods): string | undefined {
  const method = service[name]!;
  const decoded: unknown = method.requestDeserialize(method.requestSerialize(request));
  return decoded instanceof UndecodableRequest ? decoded.reason : undefined;
}

const acknowledge = (bytes: number) => ({
  partitions: [{ acknowledgements: [{ result: Buffer.alloc(bytes) }] }],
});

describe('a request with parts of jobs', () => {
  const requests: Record<string, (bytes: number) => object> = {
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
    expect(
      reasonFor('ShareStream', { calls: [{ acknowledge: { partitions: [{ acknowledgements }] } }] }),
    ).to.contain(`above the limit of ${MIB}`);
  });
});

describe('the entries of a request', () => {
  const { answered, total } = entryLimits(0, 0);
  const empty = (count: number): object[] => new Array<object>(count).fill({});

  it('are counted at the top level, where each gets a result', () => {
    expect(reasonFor('ListOffsets', { partitions: empty(answered) })).to.equal(undefined);
    expect(reasonFor('ListOffsets', { partitions: empty(answered + 1) })).to.equal(
      `the request has ${answered + 1} entries, above this node's limit of ${answered}; divide it`,
    );
  });

  it('are all counted after a request was priced, even if the pricing has stopped at its limit', () => {
    const method = methods['ListOffsets'] as PricedMethod;
    const request = method.requestSerialize({ partitions: empty(answered + 1) });
    for (const maxHeapBytes of [Infinity, 1_000]) {
      method.requestHeapBytes!(request, maxHeapBytes);
      expect(method.requestDeserialize(request)).to.be.instanceOf(UndecodableRequest);
    }
  });

  it('may be more on a larger node', () => {
    const service = serverLogService(() => entryLimits(4096 * MIB, 0));
    expect(reasonFor('ListOffsets', { partitions: empty(answered + 1) }, service)).to.equal(undefined);
  });

  it('have a higher limit at all levels together @extended', () => {
    const nested = (count: number) => ({
      calls: [{ acknowledge: { partitions: [{ acknowledgements: empty(count - 2) }] } }],
    });
    expect(reasonFor('ShareStream', nested(total))).to.equal(undefined);
    expect(reasonFor('ShareStream', nested(total + 1))).to.contain(`limit of ${total};`);
  });

  it('include the partitions of a produce request', () => {
    expect(reasonFor('ProduceStream', { request: { partitions: empty(30_000) } })).to.equal(undefined);
    expect(reasonFor('ProduceStream', { request: { partitions: empty(30_001) } })).to.contain(
      'at most 30000 partitions',
    );
  });
});
