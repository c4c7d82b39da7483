// CreateAcls.

import { requests } from '@tidemark/api';
import { createAcls } from '../../messages/create-acls.ts';
import { serve } from '../../server/handler.ts';
import { aclOf } from './acl-codes.ts';
import { errorOf } from './partition-errors.ts';
import { requireAuthorizer } from './require-authorizer.ts';

export const createAclsHandler = serve(createAcls, {
  async handle({ run, context }, { creations }) {
    requireAuthorizer(context);
    const acls = creations.map((wire) => aclOf({ ...wire, patternType: wire.resourcePatternType }));
    const { results = [] } = await run(requests.createAcls, { acls });
    return { results: results.map(({ error }) => errorOf(error)) };
  },
  refuse: ({ creations }, error) => ({ results: creations.map(() => errorOf(error)) }),
});
