// DescribeUserScramCredentials (KIP-554).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import { groupByTopic, defineHandler } from '../../server/handler.ts';
import { errorFields } from '../partition-error.ts';
import { scramMechanismCode } from './scram-mechanisms.ts';
import { defineApi } from '../../wire/api.ts';

const { array, int16, int32, int8, string, struct } = kafkaTypes;

export const describeUserScramCredentials = defineApi({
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
  errorFields({
    ...errorTable.RESOURCE_NOT_FOUND,
    message: `user ${JSON.stringify(user)} has no SCRAM credentials`,
  });

export const describeUserScramCredentialsHandler = defineHandler(describeUserScramCredentials, {
  async handle({ run }, { users }) {
    const requested = [...new Set((users ?? []).map(({ name }) => name))];
    const { error, credentials = [] } = await run(requests.describeScramCredentials, {
      users: requested,
      includeSalts: false,
    });
    if (error != null) return { ...errorFields(error), results: [] };
    const found = groupByTopic(
      credentials,
      ({ user = '' }) => user,
      ({ mechanism = '', iterations = 0 }) => ({ mechanism: scramMechanismCode(mechanism), iterations }),
    );
    const missing = requested.filter((user) => !found.some(({ topic }) => topic === user));
    return {
      ...errorFields(undefined),
      results: [
        ...found.map(({ topic, partitions }) => ({
          user: topic,
          ...errorFields(undefined),
          credentialInfos: partitions,
        })),
        ...missing.map((user) => ({ user, ...unknown(user), credentialInfos: [] })),
      ],
    };
  },
  errorResponse: (_request, error) => ({ ...errorFields(error), results: [] }),
});
