// Errors of consumer group requests: each must be one that clients expect from the API, at the place that the
// version has for it.

import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { ANONYMOUS_CALLER } from '@tidemark/api';
import { WorkScheduler } from '@tidemark/async';
import { WireReader, WireWriter } from '@tidemark/codec';
import { errorTable, TidemarkError, type ErrorName } from '@tidemark/core';
import {
  errorDetail,
  errorDetailFromThrown,
  type FetchOffsetsRequestOutput,
  type FetchOffsetsResponse,
} from '@tidemark/messages';
import { SimClock } from '@tidemark/simulation';
import { handlers } from '../src/requests/index.ts';
import type { offsetFetch } from '../src/requests/groups/offset-fetch.ts';
import type { ResponseOf } from '../src/wire/api.ts';
import type { KafkaCall } from '../src/server/handler.ts';

const GROUP_APIS = [8, 9, 10, 11, 12, 13, 14, 15, 16, 42, 47, 68];
const REQUEST = /^(\d+) (\d+) request x(\S*) /;

/** Requests of each API and version, as Kafka's own classes write them. The first has the most items. */
const requests = readFileSync(new URL('../testdata/messages.txt', import.meta.url), 'utf8')
  .split('\n')
  // SyncGroup rejects these itself from version 5 on.
  .filter((line) => !/"protocol(Type|Name)":null/.test(line))
  .flatMap((line) => {
    const [, key, version, hex] = REQUEST.exec(line) ?? [];
    return GROUP_APIS.includes(Number(key))
      ? [{ key: Number(key), version: Number(version), hex: hex! }]
      : [];
  })
  .sort((one, other) => other.hex.length - one.hex.length);

/** What a client reads if every request of `api` returns this response. */
async function onResponse(key: number, version: number, run: () => Promise<object>): Promise<unknown> {
  const handler = handlers.get(key)!;
  const { hex } = requests.find((each) => each.key === key && each.version === version)!;
  const read = handler.api.request.read(new WireReader(Buffer.from(hex, 'hex')), version);
  // FindCoordinator only finds those of groups.
  const request = { ...(read as object), keyType: 0 };
  const caller = { principal: '', host: '', clientId: '' };
  const context = {
    groups: { newMemberId: () => 'm', hasEpoch: () => false },
    metadata: { image: { groupConfigs: () => new Map<string, string>() } },
    config: { isSet: () => false },
  };
  const call = { version, run, caller, context } as unknown as KafkaCall;
  const response = await Promise.resolve()
    .then(() => handler.handle(call, request))
    .catch((thrown: unknown) =>
      handler.errorResponse(request, errorDetailFromThrown(thrown as TidemarkError), version),
    );
  const writer = new WireWriter();
  handler.api.response.write(writer, version, response);
  return handler.api.response.read(new WireReader(Buffer.concat(writer.finish())), version);
}

/** All error codes in a response. */
const codesIn = (response: unknown): Set<unknown> => {
  const codes = new Set<unknown>();
  JSON.stringify(response, (name, value: unknown) => {
    if (name === 'errorCode') codes.add(value);
    return value;
  });
  return codes;
};

const failed = (error: ErrorName) => () => Promise.resolve({ error: errorDetail(error, '') });

describe('errors of consumer group requests', () => {
  it('reach the client in every version if the request fails as a whole', async () => {
    expect(requests.length).to.be.above(GROUP_APIS.length);
    const busy = errorTable.THROTTLING_QUOTA_EXCEEDED;
    const fail = () => Promise.reject(new TidemarkError('THROTTLING_QUOTA_EXCEEDED'));
    for (const { key, version } of requests) {
      const codes = codesIn(await onResponse(key, version, fail));
      expect([...codes], `API ${key}, version ${version}`).to.include(busy.code);
    }
  });

  it('are those that members know while a new coordinator loads the group', async () => {
    const loading = failed('COORDINATOR_LOAD_IN_PROGRESS');
    for (const version of [0, 4]) expect(await onResponse(12, version, loading)).to.include({ errorCode: 0 });
    for (const version of [0, 4]) {
      const { code } = errorTable.REBALANCE_IN_PROGRESS;
      expect(await onResponse(14, version, loading)).to.include({ errorCode: code });
    }
    for (const version of [1, 7, 10]) {
      const codes = codesIn(await onResponse(9, version, failed('COORDINATOR_NOT_AVAILABLE')));
      expect([...codes]).to.include(errorTable.NOT_COORDINATOR.code);
      expect([...codes]).not.to.include(errorTable.COORDINATOR_NOT_AVAILABLE.code);
    }
  });

  it('concern single topics if the client may not describe all topics of an OffsetFetch request', async () => {
    const run: KafkaCall['run'] = (_definition, request) => {
      const { partitions } = request as FetchOffsetsRequestOutput;
      const isDenied = partitions.some(({ topic }) => topic === 'secret');
      const offsets = partitions.map((topicPartition) => ({ ...topicPartition, offset: 5 }));
      const response: FetchOffsetsResponse = isDenied
        ? { error: errorDetail('TOPIC_AUTHORIZATION_FAILED', '') }
        : { offsets };
      return Promise.resolve(response as never);
    };
    const topics = ['open', 'secret'].map((name) => ({ name, partitionIndexes: [0] }));
    const request = { groupId: 'g', topics };
    const context = { scheduler: new WorkScheduler(new SimClock()) };
    const response = await handlers
      .get(9)!
      .handle({ run, context, caller: ANONYMOUS_CALLER, version: 7 } as KafkaCall, request);
    const { topics: responses, errorCode } = response as ResponseOf<typeof offsetFetch>;
    expect(errorCode).to.equal(0);
    expect(
      responses!.map(({ partitions: [first] }) => [first!.committedOffset, first!.errorCode]),
    ).to.deep.equal([
      [5, 0],
      [-1, errorTable.TOPIC_AUTHORIZATION_FAILED.code],
    ]);
  });
});
