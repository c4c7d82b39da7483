// DeleteGroups.

import { requests } from '@tidemark/api';
import { deleteGroups } from '../../messages/delete-groups.ts';
import { errorCode, serve } from '../../server/handler.ts';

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
