// DescribeAcls.

import { requests } from '@tidemark/api';
import { describeAcls } from '../../messages/describe-acls.ts';
import { byTopic, serve } from '../../server/handler.ts';
import { aclCodes, aclSelectionOf } from './acl-codes.ts';
import { errorOf } from './partition-errors.ts';
import { requireAuthorizer } from './require-authorizer.ts';

export const describeAclsHandler = serve(describeAcls, {
  async handle({ run, context }, request) {
    requireAuthorizer(context);
    const { filter, isMeant = () => true } = aclSelectionOf(request);
    const { error, acls = [] } = await run(requests.describeAcls, { filter });
    const resources = byTopic(
      acls.filter(isMeant).map(aclCodes),
      ({ resourceType, resourceName, patternType }) => `${resourceType} ${patternType} ${resourceName}`,
      ({ principal, host, operation, permissionType }) => ({ principal, host, operation, permissionType }),
    );
    return {
      ...errorOf(error),
      resources: resources.map(({ first, partitions }) => ({
        resourceType: first.resourceType,
        resourceName: first.resourceName,
        patternType: first.patternType,
        acls: partitions,
      })),
    };
  },
  refuse: (_request, error) => ({ ...errorOf(error), resources: [] }),
});
