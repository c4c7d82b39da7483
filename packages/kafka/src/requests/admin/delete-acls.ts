// DeleteAcls.

import { requests } from '@tidemark/api';
import { deleteAcls } from '../../messages/delete-acls.ts';
import { serve } from '../../server/handler.ts';
import { aclCodes, aclFilterOf } from './acl-codes.ts';
import { errorOf } from './partition-errors.ts';
import { requireAuthorizer } from './require-authorizer.ts';

export const deleteAclsHandler = serve(deleteAcls, {
  async handle({ run, context }, { filters }) {
    requireAuthorizer(context);
    const { results = [] } = await run(requests.deleteAcls, { filters: filters.map(aclFilterOf) });
    return {
      filterResults: results.map(({ error, deleted = [] }) => ({
        ...errorOf(error),
        matchingAcls: deleted.map((acl) => ({ ...errorOf(undefined), ...aclCodes(acl) })),
      })),
    };
  },
  refuse: ({ filters }, error) => ({
    filterResults: filters.map(() => ({ ...errorOf(error), matchingAcls: [] })),
  }),
});
