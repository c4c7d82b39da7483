// A broker that is started without the ACL settings of the others would let any user read, delete and grant
// everything through it, although it leads nothing. So it enforces ACLs as they do while it is unfit for
// that.

import { parsePrincipals, type BrokerConfig } from '@tidemark/config';
import type { BrokerId } from '@tidemark/core';
import type { MetadataImage } from '../image/metadata-image.ts';
import { differsIn } from './fitness.ts';

interface AccessRules {
  readonly superUsers: readonly string[];
  readonly allowIfNoAclFound: boolean;
}

/** Returns how the node with this configuration checks ACLs. Undefined means that it allows everything. */
export function accessRules(image: MetadataImage, config: BrokerConfig): AccessRules | undefined {
  const self = config.get('node.id') as BrokerId;
  const superUsers = parsePrincipals(config.get('super.users'));
  // Both settings are switches, so the verdict tells the values of the others at every `metadata.version`.
  const hasAuthorizer = config.get('authorizer.class.name') !== '';
  const othersHaveAuthorizer = hasAuthorizer !== differsIn(image, self, 'authorizer.class.name');
  const allows = config.get('allow.everyone.if.no.acl.found');
  const othersAllow = allows !== differsIn(image, self, 'allow.everyone.if.no.acl.found');
  if (hasAuthorizer)
    return { superUsers, allowIfNoAclFound: allows && (othersAllow || !othersHaveAuthorizer) };
  if (!othersHaveAuthorizer) return undefined;
  const fit = image.brokers().find(({ id }) => image.hasReplicas(id) && !image.hasImpairment(id, 'settings'));
  const theirs = parsePrincipals(fit?.settings?.get('super.users') ?? '');
  return { superUsers: [...superUsers, ...theirs], allowIfNoAclFound: othersAllow };
}
