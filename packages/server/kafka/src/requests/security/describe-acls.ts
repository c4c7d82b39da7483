// DescribeAcls.

import { requests, longWork } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { defineHandler } from '../../server/handler.ts';
import { errorFields } from '../partition-error.ts';
import { aclCodes, aclSelectionOf } from './acl-codes.ts';
import { requireAuthorizer } from './require-authorizer.ts';
import { defineApi } from '../../wire/api.ts';

const { array, int16, int32, int8, string, struct } = kafkaTypes;

export const describeAcls = defineApi({
  key: 29,
  name: 'DescribeAcls',
  versions: [1, 3],
  flexibleSince: 2,
  request: {
    resourceTypeFilter: int8,
    resourceNameFilter: string.nullable(),
    patternTypeFilter: int8,
    principalFilter: string.nullable(),
    hostFilter: string.nullable(),
    operation: int8,
    permissionType: int8,
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16,
    errorMessage: string.nullable(),
    resources: array(
      struct({
        resourceType: int8,
        resourceName: string,
        patternType: int8.or(3),
        acls: array(struct({ principal: string, host: string, operation: int8, permissionType: int8 })),
      }),
    ),
  },
});

type Codes = ReturnType<typeof aclCodes>;

export const describeAclsHandler = defineHandler(describeAcls, {
  async handle({ run, context, caller }, request) {
    requireAuthorizer(context);
    const { filter, matches = () => true } = aclSelectionOf(request);
    const { error, acls = [] } = await run(requests.describeAcls, { filter });
    const resources = new Map<
      string,
      Pick<Codes, 'resourceType' | 'resourceName' | 'patternType'> & { readonly acls: Codes[] }
    >();
    await longWork(context, caller).forEach(acls, (acl) => {
      if (!matches(acl)) return;
      const codes = aclCodes(acl);
      const { resourceType, resourceName, patternType } = codes;
      const key = `${resourceType} ${patternType} ${resourceName}`;
      const resource = resources.get(key);
      if (resource === undefined)
        resources.set(key, { resourceType, resourceName, patternType, acls: [codes] });
      else resource.acls.push(codes);
    });
    return { ...errorFields(error), resources: [...resources.values()] };
  },
  errorResponse: (_request, error) => ({ ...errorFields(error), resources: [] }),
});
