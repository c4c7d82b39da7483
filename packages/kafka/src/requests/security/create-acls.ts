// CreateAcls.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { serve } from '../../server/handler.ts';
import { errorOf } from '../partition-error.ts';
import { aclOf } from './acl-codes.ts';
import { requireAuthorizer } from './require-authorizer.ts';
import { api } from '../../wire/api.ts';

const { array, int16, int32, int8, string, struct } = kafkaTypes;

export const createAcls = api({
  key: 30,
  name: 'CreateAcls',
  versions: [1, 3],
  flexibleSince: 2,
  request: {
    creations: array(
      struct({
        resourceType: int8,
        resourceName: string,
        resourcePatternType: int8,
        principal: string,
        host: string,
        operation: int8,
        permissionType: int8,
      }),
    ),
  },
  response: {
    throttleTimeMs: int32.or(0),
    results: array(struct({ errorCode: int16, errorMessage: string.nullable() })),
  },
});

export const createAclsHandler = serve(createAcls, {
  async handle({ run, context }, { creations }) {
    requireAuthorizer(context);
    const acls = creations.map((wire) => aclOf({ ...wire, patternType: wire.resourcePatternType }));
    const { results = [] } = await run(requests.createAcls, { acls });
    return { results: results.map(({ error }) => errorOf(error)) };
  },
  refuse: ({ creations }, error) => ({ results: creations.map(() => errorOf(error)) }),
});
