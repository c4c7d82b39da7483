// CreateAcls.

import { requests, longWork } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { defineHandler } from '../../server/handler.ts';
import { errorFields } from '../partition-error.ts';
import { aclOf } from './acl-codes.ts';
import { requireAuthorizer } from './require-authorizer.ts';
import { defineApi } from '../../wire/api.ts';

const { array, int16, int32, int8, string, struct } = kafkaTypes;

export const createAcls = defineApi({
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

export const createAclsHandler = defineHandler(createAcls, {
  async handle({ run, context, caller }, { creations }) {
    requireAuthorizer(context);
    const acls = await longWork(context, caller).map(creations, (wire) =>
      aclOf({ ...wire, patternType: wire.resourcePatternType }),
    );
    const { results = [] } = await run(requests.createAcls, { acls });
    return { results: results.map(({ error }) => errorFields(error)) };
  },
  errorResponse: ({ creations }, error) => ({ results: creations.map(() => errorFields(error)) }),
});
