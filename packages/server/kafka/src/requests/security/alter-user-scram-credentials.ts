// AlterUserScramCredentials (KIP-554). Clients send the salted password, from which the stored keys are
// computed.

import { requests, longWork } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { isScramMechanism } from '@tidemark/core';
import { scramVerifierOf } from '@tidemark/net';
import { defineHandler } from '../../server/handler.ts';
import { errorFields } from '../partition-error.ts';
import { scramMechanismName } from './scram-mechanisms.ts';
import { defineApi } from '../../wire/api.ts';

const { array, bytes, int16, int32, int8, string, struct } = kafkaTypes;

export const alterUserScramCredentials = defineApi({
  key: 51,
  name: 'AlterUserScramCredentials',
  versions: [0, 0],
  flexibleSince: 0,
  request: {
    deletions: array(struct({ name: string, mechanism: int8 })),
    upsertions: array(
      struct({ name: string, mechanism: int8, iterations: int32, salt: bytes, saltedPassword: bytes }),
    ),
  },
  response: {
    throttleTimeMs: int32.or(0),
    results: array(struct({ user: string, errorCode: int16, errorMessage: string.nullable() })),
  },
});

const NO_KEYS = { storedKey: new Uint8Array(0), serverKey: new Uint8Array(0) };

export const alterUserScramCredentialsHandler = defineHandler(alterUserScramCredentials, {
  async handle({ run, context, caller }, { deletions, upsertions }) {
    const { results = [] } = await run(requests.alterScramCredentials, {
      upsertions: await longWork(context, caller).map(
        upsertions,
        ({ name, mechanism: code, iterations, salt, saltedPassword }) => {
          const mechanism = scramMechanismName(code);
          const keys = isScramMechanism(mechanism) ? scramVerifierOf(mechanism, saltedPassword) : NO_KEYS;
          return { user: name, mechanism, iterations, salt: Uint8Array.from(salt), ...keys };
        },
      ),
      deletions: deletions.map(({ name, mechanism }) => ({
        user: name,
        mechanism: scramMechanismName(mechanism),
      })),
      rotations: [],
      discardPrevious: [],
    });
    // Kafka has one result for each user, whatever the number of mechanisms.
    const users = new Map<string, ReturnType<typeof errorFields>>();
    for (const { user = '', error } of results) {
      if (error != null || !users.has(user)) users.set(user, errorFields(error));
    }
    return { results: [...users].map(([user, error]) => ({ user, ...error })) };
  },
  errorResponse: ({ deletions, upsertions }, error) => ({
    results: [...new Set([...deletions, ...upsertions].map(({ name }) => name))].map((user) => ({
      user,
      ...errorFields(error),
    })),
  }),
});
