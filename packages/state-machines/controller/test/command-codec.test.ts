import { expect } from 'chai';
import fc from 'fast-check';
import {
  commandSchemas,
  decodeCommand,
  decodeResponse,
  encodeCommand,
  encodeResponse,
  type ControllerCommand,
} from '@tidemark/controller';
import { failure, type BrokerEpoch, type BrokerId, type Offset } from '@tidemark/core';
import { itRepeatedly } from '../../../../test/repeated.ts';
import { anyFailure, commandOf, commandTypes, responseOf } from './arbitraries.ts';

const heartbeat: ControllerCommand = {
  type: 'heartbeat',
  brokerId: 300 as BrokerId,
  brokerEpoch: (2 ** 40) as BrokerEpoch,
  wantFence: false,
  wantShutDown: true,
  appliedOffset: 5 as Offset,
};

function errorOf(bytes: Uint8Array) {
  const decoded = decodeCommand(bytes);
  if (decoded.ok) throw new Error('was decoded');
  return decoded;
}

describe('the encoding of controller commands', () => {
  for (const type of commandTypes) {
    itRepeatedly(`round-trips ${type} and its response`, 200, (numRuns) => {
      fc.assert(
        fc.property(commandOf(type), responseOf(type), anyFailure, (command, response, error) => {
          expect(decodeCommand(encodeCommand(command))).to.deep.equal({ ok: true, command });
          expect(decodeResponse(type, encodeResponse(type, response))).to.deep.equal(response);
          expect(decodeResponse(type, encodeResponse(type, error))).to.deep.equal(error);
        }),
        { numRuns },
      );
    });

    itRepeatedly(`rejects truncated or surplus bytes in ${type} and its response`, 50, (numRuns) => {
      fc.assert(
        fc.property(
          commandOf(type),
          responseOf(type),
          fc.double({ min: 0, max: 1, noNaN: true, maxExcluded: true }),
          (command, response, share) => {
            const sent = encodeCommand(command);
            const responded = encodeResponse(type, response);
            const cut = (bytes: Uint8Array): Uint8Array => bytes.slice(0, Math.floor(bytes.length * share));
            for (const bytes of [cut(sent), Uint8Array.of(...sent, 0)]) {
              expect(errorOf(bytes).error).to.equal('CORRUPT_MESSAGE');
            }
            for (const bytes of [cut(responded), Uint8Array.of(...responded, 0)]) {
              expect(decodeResponse(type, bytes)).to.include({ ok: false, error: 'CORRUPT_MESSAGE' });
            }
          },
        ),
        { numRuns },
      );
    });
  }

  it('is stable: frame version 1, type, optional fields, fields', () => {
    const epoch = [0xac, 0x02, 0x80, 0x80, 0x80, 0x80, 0x80, 0x20];
    expect([...encodeCommand(heartbeat)]).to.deep.equal([1, 5, 0, ...epoch, 0, 1, 5]);
    const codes = commandSchemas.map(({ type, code }) => [type, code]);
    expect(new Set(codes.map(([, code]) => code)).size, 'codes are unique').to.equal(codes.length);
    // Commands of the first release. Later ones need not be added.
    expect(codes).to.include.deep.members([
      ['registerCluster', 1],
      ['registerBroker', 2],
      ['fenceBroker', 3],
      ['unfenceBroker', 4],
      ['heartbeat', 5],
      ['settlePartitions', 6],
      ['alterPartition', 7],
      ['electLeaders', 8],
      ['balanceLeaders', 9],
      ['reassignPartitions', 10],
      ['createTopics', 11],
      ['deleteTopics', 12],
      ['createPartitions', 13],
      ['alterConfigs', 14],
      ['allocateProducerIds', 15],
      ['unregisterBroker', 16],
      ['alterScramCredentials', 17],
      ['createAcls', 18],
      ['deleteAcls', 19],
      ['alterClientQuotas', 20],
      ['reportOfflineReplicas', 21],
      ['rotateScramCredentials', 22],
    ]);
    const response = encodeResponse('registerBroker', { brokerEpoch: 7 as BrokerEpoch });
    expect([...response]).to.deep.equal([1, 2, 0, 0, 7]);
    const rejected = encodeResponse('fenceBroker', failure('NOT_CONTROLLER', 'no'));
    expect([...rejected]).to.deep.equal([
      1,
      3,
      1,
      14,
      ...Buffer.from('NOT_CONTROLLER'),
      2,
      ...Buffer.from('no'),
    ]);
  });

  it('rejects commands of a newer version by name, and responses to another command', () => {
    const sent = encodeCommand(heartbeat);
    expect(errorOf(sent.with(0, 2))).to.include({ error: 'UNSUPPORTED_VERSION' });
    expect(errorOf(sent.with(1, 99)).message).to.contain('type 99');
    expect(errorOf(sent.with(2, 64)).message).to.contain('new fields of type heartbeat');
    const response = encodeResponse('settlePartitions', { changed: 1 });
    expect(decodeResponse('settlePartitions', response.with(0, 2))).to.include({
      error: 'UNSUPPORTED_VERSION',
    });
    expect(decodeResponse('settlePartitions', response.with(3, 1))).to.include({
      error: 'UNSUPPORTED_VERSION',
    });
    expect(decodeResponse('balanceLeaders', response)).to.include({ error: 'CORRUPT_MESSAGE' });
  });

  it('keeps the message of an unknown error', () => {
    const bytes = [1, 3, 1, 5, ...Buffer.from('NOVEL'), 2, ...Buffer.from('no')];
    const expected = failure('UNKNOWN_SERVER_ERROR', 'no');
    expect(decodeResponse('fenceBroker', Uint8Array.from(bytes))).to.deep.equal(expected);
    const inherited = [1, 3, 1, 8, ...Buffer.from('toString'), 2, ...Buffer.from('no')];
    expect(decodeResponse('fenceBroker', Uint8Array.from(inherited))).to.deep.equal(expected);
  });

  it('decodes arbitrary bytes to a command or an error and allocates nothing for impossible counts @extended', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), fc.constantFrom(...commandTypes), (bytes, type) => {
        const { code } = commandSchemas.find((schema) => schema.type === type)!;
        const frame = Uint8Array.of(1, code, 0, ...bytes);
        const decoded = decodeCommand(frame);
        if (decoded.ok) expect(decodeCommand(encodeCommand(decoded.command))).to.deep.equal(decoded);
        else expect(decoded.error).to.be.oneOf(['CORRUPT_MESSAGE', 'UNSUPPORTED_VERSION']);
        const response = decodeResponse(type, frame);
        expect(decodeResponse(type, encodeResponse(type, response))).to.deep.equal(response);
      }),
      { numRuns: 10_000 },
    );
    const many = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x0f];
    const before = new Map([
      [7, [0, 1, 1]],
      [8, [1, 0]],
    ]);
    for (const code of [7, 8, 10, 11, 12, 13, 14]) {
      const frame = Uint8Array.of(1, code, ...(before.get(code) ?? [0]), ...many);
      expect(errorOf(frame).message, `type ${code}`).to.contain(' in only ');
    }
    const configs = Uint8Array.of(1, 11, 0, 1, 1, 0x61, 0, 0, 0, ...many);
    expect(errorOf(configs).message).to.contain('entries');
  });

  it('keeps invalid client values for validation, but throws for malformed ids and fractions', () => {
    const topic = {
      name: '..',
      partitionCount: -7,
      replicationFactor: 2 ** 31,
      assignments: [],
      configs: new Map(),
    };
    const command: ControllerCommand = { type: 'createTopics', topics: [topic], validateOnly: true };
    expect(decodeCommand(encodeCommand(command))).to.deep.equal({ ok: true, command });
    const nonsense = {
      type: 'deleteTopics',
      topics: [{ topicId: 'nonsense' }],
    } as unknown as ControllerCommand;
    expect(() => encodeCommand(nonsense)).to.throw(RangeError, 'is not a UUID');
    const half = { ...topic, partitionCount: 0.5 };
    expect(() => encodeCommand({ ...command, topics: [half] })).to.throw(RangeError);
  });
});
