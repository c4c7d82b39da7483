import type { ServiceDefinition } from '@grpc/grpc-js';
import { fromJSON } from '@grpc/proto-loader';
import { expect } from 'chai';
import * as rpc from '@tidemark/grpc';
import { rootJson } from '../src/generated/root-json.ts';

const SERVICES: readonly (readonly [string, object])[] = [
  ['tidemark.internal.v1.LogService', rpc.logService],
  ['tidemark.internal.v1.ClusterService', rpc.clusterService],
  ['tidemark.internal.v1.AdminService', rpc.adminService],
  ['tidemark.internal.v1.GroupService', rpc.groupService],
  ['tidemark.internal.v1.QuorumService', rpc.quorumService],
  ['tidemark.internal.v1.AuthService', rpc.authService],
  ['tidemark.internal.v1.ScheduleService', rpc.scheduleService],
  ['tidemark.v1.QueueService', rpc.queueService],
  ['tidemark.v1.RecordService', rpc.recordService],
  ['tidemark.v1.AdminService', rpc.publicAdminService],
  ['tidemark.internal.v1.SecurityService', rpc.securityService],
  ['tidemark.internal.v1.TransactionService', rpc.transactionService],
  ['grpc.health.v1.Health', rpc.healthService],
  ['grpc.reflection.v1.ServerReflection', rpc.reflectionService],
];

describe('service definitions', () => {
  const expected = fromJSON(JSON.parse(rootJson) as Parameters<typeof fromJSON>[0], {
    longs: Number,
    enums: String,
    defaults: true,
    arrays: true,
    oneofs: true,
  });

  for (const [name, service] of SERVICES) {
    it(`${name} has the same methods and codecs as with proto-loader`, () => {
      const methods = Object.entries(service as ServiceDefinition);
      const reference = expected[name] as ServiceDefinition;
      expect(methods.map(([method]) => method)).to.deep.equal(Object.keys(reference));
      for (const [method, own] of methods) {
        const other = reference[method]!;
        for (const field of ['path', 'requestStream', 'responseStream', 'originalName'] as const) {
          expect(own[field], `${method}.${field}`).to.equal(other[field]);
        }
        // An empty message contains all defaults in the form that handlers expect: null, 0, '', [] or the
        // first name of an enum.
        const empty = Buffer.alloc(0);
        expect(own.requestDeserialize(empty)).to.deep.equal(other.requestDeserialize(empty));
        expect(own.responseDeserialize(empty)).to.deep.equal(other.responseDeserialize(empty));
      }
    });
  }

  it('reject an unknown enum value in a public request', () => {
    const { requestSerialize, requestDeserialize } = rpc.queueService.ListQueueJobs;
    expect(() => requestDeserialize(requestSerialize({ state: 99 as never }))).to.throw('state: enum value');
  });

  it('encode and decode 64-bit integers, optional and repeated fields like proto-loader', () => {
    const reference = (expected['tidemark.internal.v1.LogService'] as ServiceDefinition)['FetchStream']!;
    const request = {
      maxWaitMs: 5,
      probe: true,
      add: [{ topic: 'orders', fetchOffset: 2 ** 53 - 1, currentLeaderEpoch: 4 }, { topicId: 'id' }],
    };
    const own = rpc.logService.FetchStream as unknown as typeof reference;
    const wire = own.requestSerialize(request);
    expect(wire).to.deep.equal(reference.requestSerialize(request));
    expect(wire).to.have.length.above(20);
    expect(own.requestDeserialize(wire)).to.deep.equal(reference.requestDeserialize(wire));
  });
});
