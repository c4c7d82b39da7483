// DeleteGroups.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorCode, serve } from '../../server/handler.ts';
import { api } from '../../wire/api.ts';

const { array, int16, int32, string, struct } = kafkaTypes;

export const deleteGroups = api({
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

export const deleteGroupsHandler = serve(deleteGroups, {
  async handle({ run }, { groupsNames }) {
    const { results = [] } = await run(requests.deleteGroups, { groupIds: [...new Set(groupsNames)] });
    return {
      results: results.map(({ groupId = '', error }) => ({ groupId, errorCode: errorCode(error) })),
    };
  },
  refuse: ({ groupsNames }, error) => ({
    results: groupsNames.map((groupId) => ({ groupId, errorCode: errorCode(error) })),
  }),
});
