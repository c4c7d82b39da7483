import type { ServiceDefinition } from '@grpc/grpc-js';
import { expect } from 'chai';
import fc from 'fast-check';
import { peerService } from '@tidemark/grpc';
import { rootJson } from '../src/generated/root-json.ts';
import { ServiceCodecs } from '../src/service-codecs.ts';

const bytes = fc.uint8Array({ minLength: 1, maxLength: 400, size: 'max' }).map((each) => Buffer.from(each));
const int64 = fc.maxSafeNat();
const text = fc.string({ unit: 'grapheme' });
const plain = { noNullPrototype: true };

function wireOf(message: Buffer): Buffer {
  const wire = Buffer.alloc(message.length);
  message.copy(wire);
  return wire;
}

describe('the codec of forwarded calls', () => {
  const service: ServiceDefinition = new ServiceCodecs(rootJson).service('tidemark.internal.v1.PeerService');
  const [own, reference] = [peerService.ForwardCalls, service['ForwardCalls']!];

  it('has the methods of the proto', () => {
    const paths = (methods: object) => Object.values(methods as ServiceDefinition).map(({ path }) => path);
    expect(paths(peerService)).to.deep.equal(paths(service));
  });

  it('writes and reads every field of a call like protobufjs', () => {
    const caller = { principal: text, host: text, clientId: text };
    const fields = {
      id: int64,
      cancel: fc.boolean(),
      path: text,
      ...caller,
      timeoutMs: int64,
      request: bytes,
    };
    fc.assert(
      fc.property(fc.array(fc.record(fields, plain)), (calls) => {
        expect(reference.requestDeserialize(wireOf(own.requestSerialize({ calls })))).to.deep.equal({
          calls,
        });
        expect(own.requestDeserialize(reference.requestSerialize({ calls }))).to.deep.equal({ calls });
      }),
    );
  });

  it('writes and reads every field of an outcome like protobufjs', () => {
    const fields = { id: int64, errorCode: fc.integer(), errorMessage: text, response: bytes };
    fc.assert(
      fc.property(fc.array(fc.record(fields, plain)), (outcomes) => {
        const message = { outcomes };
        expect(reference.responseDeserialize(wireOf(own.responseSerialize(message)))).to.deep.equal(message);
        expect(own.responseDeserialize(reference.responseSerialize(message))).to.deep.equal(message);
      }),
    );
  });
});
