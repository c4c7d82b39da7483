// Confines the users of a namespace to that namespace, whether or not ACLs are enabled. These users may do
// anything with the namespace's topics, groups and transactional IDs unless an ACL denies it. Neither an ACL
// nor `super.users` gives them access to other resources. For all other principals, the ACLs alone decide.
import type { AccessImage } from '@tidemark/controller';
import { type AclOperation, type AclResourceType, isInNamespace } from '@tidemark/core';
import type { AccessDecision, Authorizer } from './authorizer.ts';
import type { Caller } from './caller.ts';

/**
 * Returns the caller's namespace, undefined if the user belongs to no namespace, or null if the user is
 * locked because it was removed from its namespace.
 */
export const namespaceOfCaller = (
  { namespaceUsers }: AccessImage,
  { principal }: Pick<Caller, 'principal'>,
): string | null | undefined =>
  namespaceUsers.size === 0 ? undefined : namespaceUsers.get(principal)?.namespace;

export class NamespaceAuthorizer implements Authorizer {
  readonly #acls: Authorizer;
  readonly #access: () => AccessImage;

  constructor(acls: Authorizer, access: () => AccessImage) {
    this.#acls = acls;
    this.#access = access;
  }

  restricts(caller: Caller): boolean {
    return this.#acls.restricts(caller) || namespaceOfCaller(this.#access(), caller) !== undefined;
  }

  hint(caller: Caller): string | undefined {
    const namespace = namespaceOfCaller(this.#access(), caller);
    if (namespace === null) return 'the user is locked, because it was removed from its namespace';
    return (
      namespace && `the user is confined to namespace ${namespace}, whose names begin with "${namespace}."`
    );
  }

  allows(caller: Caller, operation: AclOperation, type: AclResourceType, name: string): boolean {
    return namespaceOfCaller(this.#access(), caller) === undefined
      ? this.#acls.allows(caller, operation, type, name)
      : this.explain(caller, operation, type, name).allowed;
  }

  allowsSome(caller: Caller, operation: AclOperation, type: AclResourceType): boolean {
    const namespace = namespaceOfCaller(this.#access(), caller);
    if (namespace === undefined) return this.#acls.allowsSome(caller, operation, type);
    return namespace !== null && type !== 'cluster';
  }

  explain(caller: Caller, operation: AclOperation, type: AclResourceType, name: string): AccessDecision {
    const namespace = namespaceOfCaller(this.#access(), caller);
    if (namespace === undefined) return this.#acls.explain(caller, operation, type, name);
    if (namespace === null) return { allowed: false, reason: 'locked-user' };
    if (type === 'cluster' || !isInNamespace(namespace, name))
      return { allowed: false, reason: 'outside-namespace' };
    const decision = this.#acls.explain(caller, operation, type, name);
    return decision.reason === 'denied-by-acl' ? decision : { allowed: true, reason: 'own-namespace' };
  }
}
