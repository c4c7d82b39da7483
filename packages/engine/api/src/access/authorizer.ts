// Checks ACLs like Kafka's StandardAuthorizer. Super users may do everything. Other principals need an ACL
// that allows the operation and none that denies it. Resources without ACLs are denied unless
// `allow.everyone.if.no.acl.found` is set. Permission to read, write, delete or alter a resource includes
// permission to describe it.
//
// Unlike in Kafka, the records of an internal topic need an ACL with its exact name. They belong to other
// topics, groups and transactional IDs, whose ACLs a wildcard would bypass.

import { type BrokerConfig, parsePrincipals } from '@tidemark/config';
import type { AccessImage, AclBinding, MetadataImage } from '@tidemark/controller';
import { type AclOperation, type AclResourceType, isInternalTopic } from '@tidemark/core';
import type { Caller } from './caller.ts';

/** The reason why a call is allowed or denied. `acl` is the deciding ACL, if there is one. */
export interface AccessDecision {
  readonly allowed: boolean;
  readonly reason:
    | 'no-authorizer'
    | 'super-user'
    | 'allowed-by-acl'
    | 'denied-by-acl'
    | 'no-acl-allows'
    | 'no-acl-found'
    | 'internal-topic'
    | 'own-namespace'
    | 'outside-namespace'
    | 'locked-user';
  readonly acl?: AclBinding;
}

export interface Authorizer {
  /** False if no check is needed now, because the caller may do everything. */
  restricts(caller: Caller): boolean;
  /**
   * Returns an explanation to append to the caller's authorization errors if something other than ACLs, such
   * as a namespace, restricts the caller.
   */
  hint?(caller: Caller): string | undefined;
  /** Returns the same decision as `allows` with its reason. Slower, because it does not use the cache. */
  explain(caller: Caller, operation: AclOperation, type: AclResourceType, name: string): AccessDecision;
  allows(caller: Caller, operation: AclOperation, type: AclResourceType, name: string): boolean;
  /** True if the operation is allowed on at least one resource of the type. */
  allowsSome(caller: Caller, operation: AclOperation, type: AclResourceType): boolean;
}

export const allowAllAuthorizer: Authorizer = {
  restricts: () => false,
  explain: () => ({ allowed: true, reason: 'no-authorizer' }),
  allows: () => true,
  allowsSome: () => true,
};

export interface AclAuthorizerOptions {
  readonly access: () => AccessImage;
  readonly superUsers: readonly string[];
  readonly allowIfNoAclFound: boolean;
}

/**
 * Map from an operation to the operations that imply it. For example, an ACL that allows `read` also allows
 * `describe`. An ACL that denies `read` does not deny `describe`.
 */
const IMPLIED_BY: Partial<Readonly<Record<AclOperation, readonly AclOperation[]>>> = {
  describe: ['read', 'write', 'delete', 'alter'],
  'describe-configs': ['alter-configs'],
};

/** True if only an ACL with the exact name of the resource can allow the operation. */
export const needsExactAcl = (operation: AclOperation, type: AclResourceType, name: string): boolean =>
  type === 'topic' && isInternalTopic(name) && ['read', 'write', 'delete'].includes(operation);

/** Maximum number of cached decisions. The cache is cleared when an ACL changes. */
const MAX_REMEMBERED = 50_000;
/**
 * Longer names cannot belong to existing resources. They are not cached, so that a client cannot fill the
 * memory with them.
 */
const MAX_REMEMBERED_NAME = 512;

/** The authorizer that the node's own settings would give if `authorizer.class.name` were set. */
export const aclAuthorizerOf = ({
  config,
  metadata,
}: {
  readonly config: BrokerConfig;
  readonly metadata: { readonly image: Pick<MetadataImage, 'access'> };
}): AclAuthorizer =>
  new AclAuthorizer({
    access: () => metadata.image.access,
    superUsers: parsePrincipals(config.get('super.users')),
    allowIfNoAclFound: config.get('allow.everyone.if.no.acl.found'),
  });

interface TypeIndex {
  readonly literal: ReadonlyMap<string, readonly AclBinding[]>;
  readonly prefixed: ReadonlyMap<string, readonly AclBinding[]>;
  /**
   * Lengths of all prefixes in ACLs. Only these are looked up: a name can be as long as a request, and
   * checking every prefix of it would take seconds.
   */
  readonly prefixLengths: ReadonlySet<number>;
}

export class AclAuthorizer implements Authorizer {
  readonly #options: AclAuthorizerOptions;
  readonly #superUsers: ReadonlySet<string>;
  #acls: AccessImage['acls'] | undefined;
  #index = new Map<AclResourceType, TypeIndex>();
  readonly #remembered = new Map<string, boolean>();

  constructor(options: AclAuthorizerOptions) {
    this.#options = options;
    this.#superUsers = new Set(options.superUsers);
  }

  restricts(): boolean {
    return true;
  }

  allows(caller: Caller, operation: AclOperation, type: AclResourceType, name: string): boolean {
    if (this.#superUsers.has(caller.principal)) return true;
    this.#refresh();
    const key = [caller.principal, caller.host, operation, type, name].join('\0');
    const known = this.#remembered.get(key);
    if (known !== undefined) return known;
    if (this.#remembered.size >= MAX_REMEMBERED) this.#remembered.clear();
    const { allowed: decided } = this.#decide(caller, operation, type, name);
    if (name.length <= MAX_REMEMBERED_NAME) this.#remembered.set(key, decided);
    return decided;
  }

  explain(caller: Caller, operation: AclOperation, type: AclResourceType, name: string): AccessDecision {
    if (this.#superUsers.has(caller.principal)) return { allowed: true, reason: 'super-user' };
    this.#refresh();
    return this.#decide(caller, operation, type, name);
  }

  allowsSome(caller: Caller, operation: AclOperation, type: AclResourceType): boolean {
    if (this.#superUsers.has(caller.principal) || this.#options.allowIfNoAclFound) return true;
    this.#refresh();
    const index = this.#index.get(type);
    if (index === undefined) return false;
    for (const bindings of [...index.literal.values(), ...index.prefixed.values()]) {
      if (bindings.some((acl) => this.#leavesSome(acl, caller, operation))) return true;
    }
    return false;
  }

  /** True if the ACL allows the operation on at least one resource that no other ACL denies. */
  #leavesSome(acl: AclBinding, caller: Caller, operation: AclOperation): boolean {
    if (acl.permission !== 'allow' || !concerns(acl, caller) || !isFor(acl, operation)) return false;
    return !this.#matching(acl.resourceType, acl.resourceName).some((other) => {
      if (other.permission !== 'deny' || !concerns(other, caller) || !isFor(other, operation)) return false;
      const isOneName = acl.patternType === 'literal' && acl.resourceName !== '*';
      return isOneName || other.patternType === 'prefixed' || other.resourceName === '*';
    });
  }

  #decide(caller: Caller, operation: AclOperation, type: AclResourceType, name: string): AccessDecision {
    const found = this.#matching(type, name);
    const isInternal = needsExactAcl(operation, type, name);
    if (found.length === 0 && !isInternal) {
      return { allowed: this.#options.allowIfNoAclFound, reason: 'no-acl-found' };
    }
    const mine = found.filter((acl) => concerns(acl, caller));
    const denying = mine.find((acl) => acl.permission === 'deny' && isFor(acl, operation));
    if (denying !== undefined) return { allowed: false, reason: 'denied-by-acl', acl: denying };
    const wanted = [operation, ...(IMPLIED_BY[operation] ?? [])];
    const grants = (acl: AclBinding, each: AclOperation): boolean =>
      isFor(acl, each) &&
      (!needsExactAcl(each, type, name) || (acl.patternType === 'literal' && acl.resourceName === name));
    const allowing = mine.find(
      (acl) => acl.permission === 'allow' && wanted.some((each) => grants(acl, each)),
    );
    if (allowing === undefined)
      return { allowed: false, reason: isInternal ? 'internal-topic' : 'no-acl-allows' };
    return { allowed: true, reason: 'allowed-by-acl', acl: allowing };
  }

  #matching(type: AclResourceType, name: string): readonly AclBinding[] {
    const index = this.#index.get(type);
    if (index === undefined) return [];
    const found = [
      ...(index.literal.get(name) ?? []),
      ...(name === '*' ? [] : (index.literal.get('*') ?? [])),
    ];
    for (const length of index.prefixLengths) {
      if (length <= name.length) found.push(...(index.prefixed.get(name.slice(0, length)) ?? []));
    }
    return found;
  }

  #refresh(): void {
    const { acls } = this.#options.access();
    if (acls === this.#acls) return;
    this.#acls = acls;
    this.#remembered.clear();
    this.#index = indexOf(acls.values());
  }
}

function indexOf(acls: Iterable<AclBinding>): Map<AclResourceType, TypeIndex> {
  const index = new Map<
    AclResourceType,
    { literal: Map<string, AclBinding[]>; prefixed: Map<string, AclBinding[]>; prefixLengths: Set<number> }
  >();
  for (const acl of acls) {
    const ofType = index.get(acl.resourceType) ?? {
      literal: new Map<string, AclBinding[]>(),
      prefixed: new Map<string, AclBinding[]>(),
      prefixLengths: new Set<number>(),
    };
    index.set(acl.resourceType, ofType);
    if (acl.patternType === 'prefixed') ofType.prefixLengths.add(acl.resourceName.length);
    const byName = ofType[acl.patternType];
    const bindings = byName.get(acl.resourceName);
    if (bindings === undefined) byName.set(acl.resourceName, [acl]);
    else bindings.push(acl);
  }
  return index;
}

const concerns = (acl: AclBinding, { principal, host }: Caller): boolean =>
  (acl.principal === principal || acl.principal === 'User:*') && (acl.host === '*' || acl.host === host);

const isFor = (acl: AclBinding, operation: AclOperation): boolean =>
  acl.operation === operation || acl.operation === 'all';
