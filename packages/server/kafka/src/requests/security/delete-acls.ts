// DeleteAcls.

import { requests, longWork } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorName, TidemarkError } from '@tidemark/core';
import type { AclOutput } from '@tidemark/messages';
import { errorCode, defineHandler, type KafkaCall } from '../../server/handler.ts';
import { errorFields } from '../partition-error.ts';
import { aclCodes, aclSelectionOf, type AclSelection } from './acl-codes.ts';
import { requireAuthorizer } from './require-authorizer.ts';
import { defineApi } from '../../wire/api.ts';

const { array, int16, int32, int8, string, struct } = kafkaTypes;

export const deleteAcls = defineApi({
  key: 31,
  name: 'DeleteAcls',
  versions: [1, 3],
  flexibleSince: 2,
  request: {
    filters: array(
      struct({
        resourceTypeFilter: int8,
        resourceNameFilter: string.nullable(),
        patternTypeFilter: int8,
        principalFilter: string.nullable(),
        hostFilter: string.nullable(),
        operation: int8,
        permissionType: int8,
      }),
    ),
  },
  response: {
    throttleTimeMs: int32.or(0),
    filterResults: array(
      struct({
        errorCode: int16,
        errorMessage: string.nullable(),
        matchingAcls: array(
          struct({
            errorCode: int16,
            errorMessage: string.nullable(),
            resourceType: int8,
            resourceName: string,
            patternType: int8.or(3),
            principal: string,
            host: string,
            operation: int8,
            permissionType: int8,
          }),
        ),
      }),
    ),
  },
});

/**
 * Returns the `api` filters that delete the selected ACLs. If the selection has a `matches` predicate, the
 * ACLs are looked up first, and each gets its own exact filter.
 */
async function filtersFor(run: KafkaCall['run'], { filter, matches }: AclSelection): Promise<AclOutput[]> {
  if (matches === undefined) return [filter];
  const { error, acls = [] } = await run(requests.describeAcls, { filter });
  if (error != null) throw new TidemarkError(errorName(errorCode(error)), error.message);
  return acls.filter(matches).map((acl) => ({ ...filter, ...acl }));
}

export const deleteAclsHandler = defineHandler(deleteAcls, {
  async handle({ run, context, caller }, { filters }) {
    requireAuthorizer(context);
    const expanded: AclOutput[][] = [];
    const work = longWork(context, caller);
    for (const wire of filters) {
      await work.step();
      expanded.push(await filtersFor(run, aclSelectionOf(wire)));
    }
    const { results = [] } = await run(requests.deleteAcls, { filters: expanded.flat() });
    let next = 0;
    const filterResults = [];
    for (const { length } of expanded) {
      await work.step();
      const own = results.slice(next, (next += length));
      const acls = own.flatMap(({ deleted = [] }) => deleted);
      filterResults.push({
        matchingAcls: await work.map(acls, (acl) => Object.assign(errorFields(undefined), aclCodes(acl))),
        ...errorFields(own.find(({ error }) => error != null)?.error),
      });
    }
    return { filterResults };
  },
  errorResponse: ({ filters }, error) => ({
    filterResults: filters.map(() => ({ ...errorFields(error), matchingAcls: [] })),
  }),
});
