// ListGroups.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorCode, defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';

const { array, int16, int32, string, struct } = kafkaTypes;

export const listGroups = defineApi({
  key: 16,
  name: 'ListGroups',
  versions: [0, 5],
  flexibleSince: 3,
  request: {
    statesFilter: array(string).since(4),
    typesFilter: array(string).since(5),
  },
  response: {
    throttleTimeMs: int32.or(0).since(1),
    errorCode: int16,
    groups: array(
      struct({
        groupId: string,
        protocolType: string,
        groupState: string.since(4),
        groupType: string.since(5),
      }),
    ),
  },
});

/**
 * Filters ignore case and surrounding spaces. Clients may send states and types of group protocols that this
 * broker does not have.
 */
function matcherOf(filter: readonly string[]): (value: string) => boolean {
  const wanted = new Set(filter.map((each) => each.trim().toLowerCase()));
  return (value) => wanted.size === 0 || wanted.has(value.toLowerCase());
}

export const listGroupsHandler = defineHandler(listGroups, {
  async handle({ run }, { statesFilter, typesFilter }) {
    const { error, groups = [] } = await run(requests.listGroups, { states: [] });
    const [hasState, hasType] = [matcherOf(statesFilter), matcherOf(typesFilter)];
    return {
      errorCode: errorCode(error),
      groups: groups
        .filter(({ state = '', type = '' }) => hasState(state) && hasType(type))
        .map(({ groupId = '', protocolType = '', state = '', type = '' }) => ({
          groupId,
          protocolType,
          groupState: state,
          groupType: type,
        })),
    };
  },
  errorResponse: (_request, error) => ({ errorCode: errorCode(error), groups: [] }),
});
