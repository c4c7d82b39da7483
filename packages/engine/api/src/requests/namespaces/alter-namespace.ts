// SecurityService.AlterNamespace. Responds when all brokers confine the new users, so that it is safe to give
// them passwords.
import { ANONYMOUS, parsePrincipals } from '@tidemark/config';
import { namespaceLimitNames, type NamespaceLimits, topicsInNamespace } from '@tidemark/controller';
import { failure, type Failure, isFailure, isInNamespace, validateNamespaceName } from '@tidemark/core';
import {
  type AlterNamespaceRequestOutput,
  type AlterNamespaceResponse,
  failureDetail,
} from '@tidemark/messages';
import { waitForBrokersToApply } from '@tidemark/quorum';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import { isBrokerContext, type NodeContext } from '../../node-context.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { submitToController } from '../controller-submit.ts';
import { requestTimeoutOf } from '../request-timeout.ts';
import { anonymousListeners, NOT_A_BROKER, principalOf } from './namespace-requests.ts';

const MAX_LIMIT = 2 ** 51;

export const alterNamespace = defineRequest({
  name: 'AlterNamespace',
  cost: perEntry,
  allow: onCluster('alter'),
  async handle(
    context: NodeContext,
    request: AlterNamespaceRequestOutput,
    call: ApiCall,
  ): Promise<AlterNamespaceResponse> {
    const { namespace: name, create, topicDefaults, groupDefaults } = request;
    const limits = request.limits ?? {};
    const addPrincipals = request.addUsers.map(principalOf);
    const removePrincipals = request.removeUsers.map(principalOf);
    const command = {
      type: 'alterNamespace',
      name,
      create,
      limits,
      addPrincipals,
      removePrincipals,
      topicDefaults,
      groupDefaults,
    } as const;
    const response =
      checkLimits(limits) ??
      checkUsers(context, call, addPrincipals) ??
      (create ? await checkCreation(context, request) : undefined) ??
      (await submitToController(context, call, command, 0));
    const error = isFailure(response) ? response : await waitForBrokersToApply(context, call);
    return error === undefined ? {} : { error: failureDetail(error) };
  },
});

function checkLimits(limits: NamespaceLimits): Failure | undefined {
  const name = namespaceLimitNames.find((each) => Math.abs(limits[each] ?? 0) > MAX_LIMIT);
  return name && failure('INVALID_REQUEST', `${name} is ${limits[name]}; use 1 to 2^51`);
}

/**
 * Refuses to confine the caller, a super user or the anonymous user to a namespace, so that operators cannot
 * lock themselves out.
 */
function checkUsers(
  { config }: NodeContext,
  { caller }: ApiCall,
  principals: readonly string[],
): Failure | undefined {
  const operators = [ANONYMOUS, caller.principal, ...parsePrincipals(config.get('super.users'))];
  const operator = principals.find((principal) => operators.includes(principal));
  if (operator === undefined) return undefined;
  return failure(
    'INVALID_REQUEST',
    `${operator} cannot be confined to a namespace, because it is anonymous, a super user or the user of this request`,
  );
}

async function checkCreation(
  context: NodeContext,
  { namespace, adopt, allowAnonymous }: AlterNamespaceRequestOutput,
): Promise<Failure | undefined> {
  if (!isBrokerContext(context)) return NOT_A_BROKER;
  const barrier = await context.metadata.readBarrier(requestTimeoutOf({ timeoutMs: 0 }));
  if (isFailure(barrier)) return barrier;
  const { image } = context.metadata;
  const isNew =
    validateNamespaceName(namespace) === undefined && image.access.namespaces.get(namespace) === undefined;
  // The remaining checks apply only to a valid, unused name. Other names are left to the controller.
  if (!isNew) return undefined;
  const open = allowAnonymous ? [] : anonymousListeners(context, namespace);
  if (open.length > 0) {
    return failure(
      'SECURITY_DISABLED',
      `the namespace would not be isolated, because clients of ${open.join(', ')} have access without authentication: require SASL or client certificates there, or accept it with --allow-anonymous (in a file or a client: allowAnonymous)`,
    );
  }
  if (adopt) return undefined;
  const contents = await context.namespaces.contents.count(namespace);
  if (isFailure(contents)) return contents;
  const found = Object.entries({
    topics: topicsInNamespace(image, namespace).length,
    groups: contents.groups,
    'groups with settings': image.configuredGroups().filter((groupId) => isInNamespace(namespace, groupId))
      .length,
    'transactional IDs': contents.transactionalIds,
  }).flatMap(([what, count]) => (count === 0 ? [] : [`${what}: ${count}`]));
  if (found.length === 0) return undefined;
  return failure(
    'POLICY_VIOLATION',
    `names that begin with "${namespace}." exist (${found.join(', ')}): choose another name, or give them to the namespace with --adopt`,
  );
}
