// DescribeUserScramCredentials (KIP-554).

import { requests } from '@tidemark/api';
import { errorTable } from '@tidemark/core';
import { describeUserScramCredentials } from '../../messages/describe-user-scram-credentials.ts';
import { byTopic, serve } from '../../server/handler.ts';
import { errorOf } from './partition-errors.ts';
import { mechanismCode } from './scram-mechanisms.ts';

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
