// DeleteGroups.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorCode, defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';

const { array, int16, int32, string, struct } = kafkaTypes;

export const deleteGroups = defineApi({
  key: 42,
  name: 'DeleteGroups',
  versions: [0, 2],
  flexibleSince: 2,
  request: {
    groupsNames: array(string),
  },
  response: {
    throttleTimeMs: int32.or(0),
    results: array(struct({ groupId: string, errorCode: int16 })),
  },
});

export const deleteGroupsHandler = defineHandler(deleteGroups, {
  async handle({ run }, { groupsNames }) {
    const { results = [] } = await run(requests.deleteGroups, { groupIds: [...new Set(groupsNames)] });
    return {
      results: results.map(({ groupId = '', error }) => ({ groupId, errorCode: errorCode(error) })),
    };
  },
  errorResponse: ({ groupsNames }, error) => ({
    results: groupsNames.map((groupId) => ({ groupId, errorCode: errorCode(error) })),
  }),
});
