// ListGroups.

import { requests } from '@tidemark/api';
import { listGroups } from '../../messages/list-groups.ts';
import { errorCode, serve } from '../../server/handler.ts';

/** Filters ignore case and surrounding spaces. Clients may send states and types of group protocols that this broker does not have. */
const passes = (filter: readonly string[], value: string): boolean =>
  filter.length === 0 || filter.some((wanted) => wanted.trim().toLowerCase() === value.toLowerCase());

export const listGroupsHandler = serve(listGroups, {
  async handle({ run }, { statesFilter, typesFilter }) {
    const { error, groups = [] } = await run(requests.listGroups, { states: [] });
    return {
      errorCode: errorCode(error),
      groups: groups
        .filter(({ state = '', type = '' }) => passes(statesFilter, state) && passes(typesFilter, type))
        .map(({ groupId = '', protocolType = '', state = '', type = '' }) => ({
          groupId,
          protocolType,
          groupState: state,
          groupType: type,
        })),
    };
  },
  refuse: (_request, error) => ({ errorCode: errorCode(error), groups: [] }),
});
