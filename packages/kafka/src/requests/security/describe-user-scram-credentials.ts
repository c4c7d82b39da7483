// DescribeUserScramCredentials (KIP-554).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import { byTopic, serve } from '../../server/handler.ts';
import { errorOf } from '../partition-error.ts';
import { mechanismCode } from './scram-mechanisms.ts';
import { api } from '../../wire/api.ts';

const { array, int16, int32, int8, string, struct } = kafkaTypes;

export const describeUserScramCredentials = api({
  key: 50,
  name: 'DescribeUserScramCredentials',
  versions: [0, 0],
  flexibleSince: 0,
  request: {
    users: array(struct({ name: string })).nullable(),
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16,
    errorMessage: string.nullable(),
    results: array(
      struct({
        user: string,
        errorCode: int16,
        errorMessage: string.nullable(),
        credentialInfos: array(struct({ mechanism: int8, iterations: int32 })),
      }),
    ),
  },
});

const unknown = (user: string) =>
  errorOf({
    ...errorTable.RESOURCE_NOT_FOUND,
    message: `user ${JSON.stringify(user)} has no SCRAM credentials`,
  });

export const describeUserScramCredentialsHandler = serve(describeUserScramCredentials, {
  async handle({ run }, { users }) {
    const asked = [...new Set((users ?? []).map(({ name }) => name))];
    const { error, credentials = [] } = await run(requests.describeScramCredentials, {
      users: asked,
      includeSalts: false,
    });
    if (error != null) return { ...errorOf(error), results: [] };
    const found = byTopic(
      credentials,
      ({ user = '' }) => user,
      ({ mechanism = '', iterations = 0 }) => ({ mechanism: mechanismCode(mechanism), iterations }),
    );
    const missing = asked.filter((user) => !found.some(({ topic }) => topic === user));
    return {
      ...errorOf(undefined),
      results: [
        ...found.map(({ topic, partitions }) => ({
          user: topic,
          ...errorOf(undefined),
          credentialInfos: partitions,
        })),
        ...missing.map((user) => ({ user, ...unknown(user), credentialInfos: [] })),
      ],
    };
  },
  refuse: (_request, error) => ({ ...errorOf(error), results: [] }),
});
