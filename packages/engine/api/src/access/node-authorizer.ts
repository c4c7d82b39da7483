// Checks ACLs by the `accessRules` of this node, which can change with the controller's verdict on it.

import type { BrokerConfig } from '@tidemark/config';
import { accessRules, type MetadataImage } from '@tidemark/controller';
import { AclAuthorizer, allowAllAuthorizer, type Authorizer } from './authorizer.ts';

export function nodeAuthorizer(
  config: BrokerConfig,
  metadata: { readonly image: MetadataImage },
): Authorizer {
  let brokers: unknown;
  let rulesText: string | undefined;
  let authorizer = allowAllAuthorizer;
  const current = (): Authorizer => {
    const { image } = metadata;
    if (image.parts.brokers === brokers) return authorizer;
    ({ brokers } = image.parts);
    const rules = accessRules(image, config);
    // A new authorizer has to index all ACLs again.
    if (JSON.stringify(rules) === rulesText) return authorizer;
    rulesText = JSON.stringify(rules);
    authorizer = rules
      ? new AclAuthorizer({ ...rules, access: () => metadata.image.access })
      : allowAllAuthorizer;
    return authorizer;
  };
  return {
    restricts: (caller) => current().restricts(caller),
    explain: (caller, operation, type, name) => current().explain(caller, operation, type, name),
    allows: (caller, operation, type, name) => current().allows(caller, operation, type, name),
    allowsSome: (caller, operation, type) => current().allowsSome(caller, operation, type),
  };
}
