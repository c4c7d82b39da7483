// Implements `admin.namespaces`.
import { TidemarkError } from '@tidemark/core';
import { securityService, throwFromDetail } from '@tidemark/grpc';
import type {
  AlterNamespaceRequest,
  DescribeNamespacesResponseOutput,
  NamespaceDefaultOutput,
} from '@tidemark/messages';
import {
  createPropertyCheck,
  rejectStringAsList,
  requireKnownProperties,
} from '../settings/option-checks.ts';
import type { AnyBroker } from './any-broker.ts';

/**
 * The resource limits of a namespace. Each limit is an integer of at least 1; an absent field means no limit.
 */
export interface NamespaceLimits<Value = number> {
  /** Limits the partitions of all topics together. */
  readonly maxPartitions?: Value | undefined;
  /**
   * Limits the stored bytes, counting one replica of each partition and the scheduled records. Above the
   * limit, writes fail with POLICY_VIOLATION.
   */
  readonly maxStorageBytes?: Value | undefined;
  /**
   * Limits the number of groups of all types, including empty groups. Creating more fails with
   * POLICY_VIOLATION.
   */
  readonly maxGroups?: Value | undefined;
  /**
   * An ID counts until `transactional.id.expiration.ms` after its last use. Further IDs fail with
   * POLICY_VIOLATION.
   */
  readonly maxTransactionalIds?: Value | undefined;
  /** Bytes per second that all users together may write to each broker. */
  readonly producerByteRate?: Value | undefined;
  /** Bytes per second that all users together may read from each broker. */
  readonly consumerByteRate?: Value | undefined;
  /** Limits the connections of all users together, on each broker. */
  readonly maxConnections?: Value | undefined;
}

/** Null removes a limit or a default. */
export interface NamespaceSettings {
  readonly limits?: NamespaceLimits<number | null> | undefined;
  /** Topic settings that are copied to new topics. */
  readonly topicDefaults?: Readonly<Record<string, string | null>> | undefined;
  /** Group settings for all groups without their own value. */
  readonly groupDefaults?: Readonly<Record<string, string | null>> | undefined;
}

export interface NewNamespace extends NamespaceSettings {
  /**
   * The users of the namespace, without the prefix `User:`. Set their passwords only after creating the
   * namespace, so that they never have access to the whole cluster.
   */
  readonly users?: readonly string[] | undefined;
  /**
   * Makes existing topics, groups and transactional IDs part of the namespace if their names begin with its
   * prefix.
   */
  readonly adopt?: boolean | undefined;
  /** Accepts that clients have access to the namespace without authentication. */
  readonly allowAnonymous?: boolean | undefined;
}

export interface NamespaceChanges extends NamespaceSettings {
  readonly addUsers?: readonly string[] | undefined;
  /** Users to remove from the namespace. They lose their passwords and are locked. */
  readonly removeUsers?: readonly string[] | undefined;
}

export interface NamespaceDescription {
  readonly name: string;
  readonly users: readonly string[];
  readonly limits: NamespaceLimits;
  readonly topicDefaults: Readonly<Record<string, string>>;
  readonly groupDefaults: Readonly<Record<string, string>>;
  /** True if the deletion of the namespace has begun but is not complete. */
  readonly deleting: boolean;
  readonly topicCount: number;
  readonly partitionCount: number;
  readonly storageBytes: number;
  /** Listeners on which clients have access without authentication. */
  readonly anonymousListeners: readonly string[];
}

const LIMITS = {
  maxPartitions: true,
  maxStorageBytes: true,
  maxGroups: true,
  maxTransactionalIds: true,
  producerByteRate: true,
  consumerByteRate: true,
  maxConnections: true,
} as const;
const SETTINGS = { limits: true, topicDefaults: true, groupDefaults: true } as const;
const limitOptions = createPropertyCheck<NamespaceLimits>(LIMITS);
const createOptions = createPropertyCheck<NewNamespace>({
  ...SETTINGS,
  users: true,
  adopt: true,
  allowAnonymous: true,
});
const alterOptions = createPropertyCheck<NamespaceChanges>({
  ...SETTINGS,
  addUsers: true,
  removeUsers: true,
});

/**
 * Manages namespaces. Calls reject with CLUSTER_AUTHORIZATION_FAILED without permission, and with the errors
 * of every `Admin` call.
 *
 * @example
 * await admin.namespaces.create('shop', { users: ['ann'], limits: { maxPartitions: 100 } });
 * await admin.security.upsertCredential({ user: 'ann', password: 'correct horse' });
 */
export class NamespaceCalls {
  /** The option `namespace` of this client. */
  readonly current: string | undefined;
  readonly #any: AnyBroker;

  /** @internal */
  constructor(any: AnyBroker, current: string | undefined) {
    this.#any = any;
    this.current = current;
  }

  /**
   * Creates a namespace. `name` consists of 1 to 63 characters from `a-z 0-9 -`. Rejects with:
   * - DUPLICATE_RESOURCE if the namespace exists or one of the users is in another namespace.
   * - SECURITY_DISABLED if the option `allowAnonymous` is required.
   * - POLICY_VIOLATION if the option `adopt` is required.
   * - INVALID_CONFIG for an invalid default.
   */
  async create(name: string, options: NewNamespace = {}): Promise<void> {
    requireKnownProperties('create', createOptions, options);
    const { users, adopt = false, allowAnonymous = false } = options;
    await this.#change(
      { namespace: name, create: true, adopt, allowAnonymous, addUsers: listOf('users', users) },
      options,
    );
  }

  /**
   * Changes the given settings and users of a namespace and keeps the rest. Lowering a limit does not delete
   * existing resources. Rejects with RESOURCE_NOT_FOUND for an unknown namespace or user.
   */
  async alter(name: string, changes: NamespaceChanges): Promise<void> {
    requireKnownProperties('alter', alterOptions, changes);
    const addUsers = listOf('addUsers', changes.addUsers);
    await this.#change(
      { namespace: name, addUsers, removeUsers: listOf('removeUsers', changes.removeUsers) },
      changes,
    );
  }

  /** Lists the namespaces by name. A user of a namespace gets only that one. */
  async list(): Promise<readonly NamespaceDescription[]> {
    return descriptionsOf(await this.#read(''));
  }

  /** Rejects with RESOURCE_NOT_FOUND for an unknown namespace. */
  async describe(name: string): Promise<NamespaceDescription> {
    if (name === '') throw new TidemarkError('INVALID_REQUEST', 'the name of the namespace is empty');
    return descriptionsOf(await this.#read(name))[0]!;
  }

  /**
   * Deletes the namespace with its topics, groups, transactional IDs and ACLs. Its users lose their passwords
   * and are locked. Rejects with RESOURCE_NOT_FOUND for an unknown namespace. After other errors, call it
   * again.
   */
  async delete(name: string): Promise<void> {
    throwFromDetail((await this.#any.change(securityService.DeleteNamespace, { namespace: name })).error);
  }

  /**
   * Lists the former users of namespaces. They may do nothing until they are added to a namespace or
   * unlocked.
   */
  async lockedUsers(): Promise<readonly string[]> {
    return (await this.#read('')).lockedUsers;
  }

  /**
   * Makes a locked user an ordinary one, which has access to everything unless ACLs are enabled. Rejects with
   * RESOURCE_NOT_FOUND if it is not locked.
   */
  async unlockUser(user: string): Promise<void> {
    throwFromDetail((await this.#any.change(securityService.UnlockUser, { user })).error);
  }

  async #read(namespace: string): Promise<DescribeNamespacesResponseOutput> {
    const response = await this.#any.read(securityService.DescribeNamespaces, { namespace });
    throwFromDetail(response.error);
    return response;
  }

  async #change(
    request: AlterNamespaceRequest,
    { limits = {}, topicDefaults, groupDefaults }: NamespaceSettings,
  ): Promise<void> {
    requireKnownProperties('limits', limitOptions, limits);
    const response = await this.#any.change(securityService.AlterNamespace, {
      ...request,
      limits: Object.fromEntries(
        Object.entries(limits).map(([name, value]) => [name, value === null ? -1 : value]),
      ),
      topicDefaults: defaultChanges(topicDefaults),
      groupDefaults: defaultChanges(groupDefaults),
    });
    throwFromDetail(response.error);
  }
}

function listOf(option: string, users: readonly string[] = []): string[] {
  rejectStringAsList(option, users);
  return [...users];
}

const defaultChanges = (defaults: NamespaceSettings['topicDefaults'] = {}) =>
  Object.entries(defaults).map(([name, value]) => (value === null ? { name } : { name, value }));

const defaultsOf = (defaults: readonly NamespaceDefaultOutput[]) =>
  Object.fromEntries(defaults.map(({ name, value = '' }) => [name, value]));

const descriptionsOf = ({ namespaces }: DescribeNamespacesResponseOutput): readonly NamespaceDescription[] =>
  namespaces.map(({ namespace, limits, topicDefaults, groupDefaults, ...rest }) => ({
    name: namespace,
    ...rest,
    limits: Object.fromEntries(Object.entries(limits ?? {}).filter(([name]) => name in LIMITS)),
    topicDefaults: defaultsOf(topicDefaults),
    groupDefaults: defaultsOf(groupDefaults),
  }));
