// DeleteAcls.

import { requests } from '@tidemark/api';
import { errorName, TidemarkError } from '@tidemark/core';
import type { AclOutput } from '@tidemark/messages';
import { deleteAcls } from '../../messages/delete-acls.ts';
import { errorCode, serve, type KafkaCall } from '../../server/handler.ts';
import { aclCodes, aclSelectionOf, type AclSelection } from './acl-codes.ts';
import { errorOf } from './partition-errors.ts';
import { requireAuthorizer } from './require-authorizer.ts';

/** The filters of `api` that delete the selected ACLs. */
async function filtersFor(run: KafkaCall['run'], { filter, isMeant }: AclSelection): Promise<AclOutput[]> {
  if (isMeant === undefined) return [filter];
  const { error, acls = [] } = await run(requests.describeAcls, { filter });
  if (error != null) throw new TidemarkError(errorName(errorCode(error)), error.message);
  return acls.filter(isMeant).map((acl) => ({ ...filter, ...acl }));
}

export const deleteAclsHandler = serve(deleteAcls, {
  async handle({ run, context }, { filters }) {
    requireAuthorizer(context);
    const expanded: AclOutput[][] = [];
    for (const wire of filters) expanded.push(await filtersFor(run, aclSelectionOf(wire)));
    const { results = [] } = await run(requests.deleteAcls, { filters: expanded.flat() });
    let next = 0;
    return {
      filterResults: expanded.map(({ length }) => {
        const own = results.slice(next, (next += length));
        const acls = own.flatMap(({ deleted = [] }) => deleted);
        return {
          ...errorOf(own.find(({ error }) => error != null)?.error),
          matchingAcls: acls.map((acl) => ({ ...errorOf(undefined), ...aclCodes(acl) })),
        };
      }),
    };
  },
  refuse: ({ filters }, error) => ({
    filterResults: filters.map(() => ({ ...errorOf(error), matchingAcls: [] })),
  }),
});
