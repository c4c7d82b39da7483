// Implements `admin.security`: SCRAM credentials, ACLs and quotas. The cluster receives only keys derived
// from a password, never the password.
import { randomBytes } from 'node:crypto';
import { TidemarkError, type ScramMechanism } from '@tidemark/core';
import { securityService, throwFromDetail } from '@tidemark/grpc';
import { scramKeysOf } from '@tidemark/net';
import type { AnyBroker } from './any-broker.ts';

export interface UserCredential {
  readonly user: string;
  readonly mechanism: ScramMechanism;
  readonly iterations: number;
  /**
   * When the previous password expires, in milliseconds since the Unix epoch. Absent if only the current
   * password is valid.
   */
  readonly previousExpiresAtMs?: number | undefined;
}

export interface PasswordRotation {
  readonly user: string;
  /** The new password. */
  readonly password: string;
  /** How long the current password stays valid, in milliseconds, up to 365 days. 0 revokes it at once. */
  readonly overlapMs: number;
  /** Default: all mechanisms for which the user has a credential. */
  readonly mechanism?: ScramMechanism | undefined;
}

export interface NewCredential {
  readonly user: string;
  readonly password: string;
  /** Default: SCRAM-SHA-256. */
  readonly mechanism?: ScramMechanism | undefined;
  /** 4096 to 16384. Default: 4096. */
  readonly iterations?: number | undefined;
}

/**
 * One entry of an access control list. Types, operations and permissions are written in lower case, as in the
 * CLI.
 */
export interface AclEntry {
  readonly resourceType: string;
  readonly resourceName: string;
  readonly patternType: string;
  readonly principal: string;
  readonly host: string;
  readonly operation: string;
  readonly permission: string;
}

/** An operation by a principal on a resource. */
export interface AccessQuery {
  /** `User:name`. */
  readonly principal: string;
  /** The client's address. Default: an address that no ACL names. */
  readonly host?: string | undefined;
  readonly operation: string;
  readonly resourceType: string;
  readonly resourceName: string;
}

export interface AccessExplanation {
  readonly allowed: boolean;
  /**
   * no-authorizer, super-user, allowed-by-acl, denied-by-acl, no-acl-allows, no-acl-found, internal-topic,
   * own-namespace, outside-namespace or locked-user.
   */
  readonly reason: string;
  /** The ACL that decides, if any. */
  readonly acl?: AclEntry | undefined;
  /**
   * With `no-authorizer`: whether the ACLs would allow the operation if an authorizer were configured, and
   * why.
   */
  readonly aclsWouldAllow?: boolean | undefined;
  readonly aclsReason?: string | undefined;
}

/**
 * The target of a quota: a user, a client ID, both, or an IP address. `''` selects the default quota, which
 * applies to every user, client ID or address without a quota of its own.
 */
export interface QuotaTarget {
  readonly user?: string | undefined;
  readonly clientId?: string | undefined;
  readonly ip?: string | undefined;
}

export interface QuotaDescription extends QuotaTarget {
  readonly values: Readonly<Record<string, number>>;
}

const SALT_BYTES = 24;

/**
 * Manages users, ACLs and quotas. Calls reject with CLUSTER_AUTHORIZATION_FAILED without permission, and with
 * the errors of every `Admin` call.
 *
 * @example
 * await admin.security.upsertCredential({ user: 'ann', password: 'correct horse' });
 * await admin.security.alterQuotas({ user: 'ann' }, { producer_byte_rate: 1_000_000 });
 */
export class SecurityCalls {
  readonly #any: AnyBroker;

  /** @internal */
  constructor(any: AnyBroker) {
    this.#any = any;
  }

  /**
   * Creates or replaces a user's password for one mechanism. Throws UNACCEPTABLE_CREDENTIAL if `iterations`
   * is out of range.
   */
  async upsertCredential(credential: NewCredential): Promise<void> {
    const { user, password, mechanism = 'SCRAM-SHA-256', iterations = 4096 } = credential;
    if (iterations > 16_384 || iterations < 4096) {
      throw new TidemarkError(
        'UNACCEPTABLE_CREDENTIAL',
        `the iteration count is ${iterations}; it must be from 4096 to 16384`,
      );
    }
    const salt = randomBytes(SALT_BYTES);
    await this.#alter({ upsertions: [await credentialOf(user, mechanism, password, iterations, salt)] });
  }

  /**
   * Replaces a user's password. The current password stays valid for `overlapMs`, so that clients can be
   * reconfigured one by one. A password from an earlier rotation expires at once. If the new password equals
   * the current one, only the expiry of the previous password changes. Rejects with RESOURCE_NOT_FOUND for an
   * unknown user.
   */
  async rotatePassword({ user, password, overlapMs, mechanism }: PasswordRotation): Promise<void> {
    const request = { users: [user], includeSalts: true };
    const response = await this.#any.read(securityService.DescribeScramCredentials, request);
    throwFromDetail(response.error);
    const current = response.credentials.filter(
      (each) => mechanism === undefined || each.mechanism === mechanism,
    );
    if (current.length === 0) {
      const what = mechanism === undefined ? 'password' : `password for ${mechanism}`;
      throw new TidemarkError('RESOURCE_NOT_FOUND', `user ${user} has no ${what}`);
    }
    const rotations = await Promise.all(
      current.map(async ({ mechanism: name, iterations, salt }) => ({
        credential: await credentialOf(user, name as ScramMechanism, password, iterations, Buffer.from(salt)),
        overlapMs,
      })),
    );
    await this.#alter({ rotations });
  }

  /**
   * Revokes the previous password before its overlap ends. Rejects with RESOURCE_NOT_FOUND for an unknown
   * credential.
   */
  async discardPreviousPassword(user: string, mechanism: ScramMechanism): Promise<void> {
    await this.#alter({ discardPrevious: [{ user, mechanism }] });
  }

  /** Deletes a user's password for one mechanism. Rejects with RESOURCE_NOT_FOUND if there is none. */
  async deleteCredential(user: string, mechanism: ScramMechanism): Promise<void> {
    await this.#alter({ deletions: [{ user, mechanism }] });
  }

  /** Lists the credentials of these users. Default: of all users. */
  async describeCredentials(users: readonly string[] = []): Promise<readonly UserCredential[]> {
    const response = await this.#any.read(securityService.DescribeScramCredentials, { users: [...users] });
    throwFromDetail(response.error);
    return response.credentials.map(({ user, mechanism, iterations, previousExpiresAtMs }) => ({
      user,
      mechanism: mechanism as ScramMechanism,
      iterations,
      ...(previousExpiresAtMs === 0 ? {} : { previousExpiresAtMs }),
    }));
  }

  /**
   * Creates ACLs. `unenforced` is true if no authorizer is configured: the ACLs have no effect yet. Rejects
   * with INVALID_REQUEST if an entry is invalid; the other entries may have been created.
   */
  async createAcls(acls: readonly AclEntry[]): Promise<{ readonly unenforced: boolean }> {
    const response = await this.#any.change(securityService.CreateAcls, { acls: [...acls] });
    for (const { error } of response.results) throwFromDetail(error);
    return { unenforced: response.unenforced };
  }

  /**
   * Returns whether the cluster would allow the operation, and the ACL that decides. Rejects with
   * INVALID_REQUEST for an unknown operation or resource type.
   */
  async explainAccess(query: AccessQuery): Promise<AccessExplanation> {
    const response = await this.#any.read(securityService.ExplainAccess, {
      ...query,
      host: query.host ?? '',
    });
    throwFromDetail(response.error);
    const { allowed, reason, acl, aclsWouldAllow, aclsReason } = response;
    return {
      allowed,
      reason,
      ...(acl === null ? {} : { acl }),
      // Empty unless no authorizer is configured.
      ...(aclsReason === '' ? {} : { aclsWouldAllow, aclsReason }),
    };
  }

  /**
   * Deletes all ACLs that match the filter and returns them. An absent field matches any value. Rejects with
   * INVALID_REQUEST for an invalid filter.
   */
  async deleteAcls(filter: Partial<AclEntry>): Promise<readonly AclEntry[]> {
    const response = await this.#any.change(securityService.DeleteAcls, { filters: [filter] });
    return response.results.flatMap(({ error, deleted }) => {
      throwFromDetail(error);
      return deleted;
    });
  }

  /**
   * Lists the ACLs that match the filter. An absent field matches any value. Rejects with INVALID_REQUEST for
   * an invalid filter.
   */
  async describeAcls(filter: Partial<AclEntry> = {}): Promise<readonly AclEntry[]> {
    const response = await this.#any.read(securityService.DescribeAcls, { filter });
    throwFromDetail(response.error);
    return response.acls;
  }

  /**
   * Sets quotas by their Kafka names, such as `producer_byte_rate` in bytes per second. An undefined value
   * removes the quota. Rejects with INVALID_REQUEST for an unknown name or an invalid value.
   */
  async alterQuotas(
    target: QuotaTarget,
    values: Readonly<Record<string, number | undefined>>,
  ): Promise<void> {
    const changes = Object.entries(values).map(([name, value]) =>
      value === undefined ? { name } : { name, value },
    );
    const response = await this.#any.change(securityService.AlterClientQuotas, {
      alterations: [{ entity: entityOf(target), changes }],
    });
    for (const { error } of response.results) throwFromDetail(error);
  }

  /** Lists the quotas of all users, client IDs and IP addresses, by the names that `alterQuotas` uses. */
  async describeQuotas(): Promise<readonly QuotaDescription[]> {
    const response = await this.#any.read(securityService.DescribeClientQuotas, {});
    throwFromDetail(response.error);
    return response.quotas.map(({ entity, values }) => ({
      ...entityOf(entity ?? {}),
      values: Object.fromEntries(values.map(({ name, value = 0 }) => [name, value])),
    }));
  }

  async #alter(
    request: Parameters<typeof securityService.AlterScramCredentials.requestSerialize>[0],
  ): Promise<void> {
    const response = await this.#any.change(securityService.AlterScramCredentials, request);
    for (const { error } of response.results) throwFromDetail(error);
  }
}

async function credentialOf(
  user: string,
  mechanism: ScramMechanism,
  password: string,
  iterations: number,
  salt: Buffer,
) {
  const { storedKey, serverKey } = await scramKeysOf(mechanism, password, iterations, salt);
  const keys = { storedKey: Buffer.from(storedKey), serverKey: Buffer.from(serverKey) };
  return { user, mechanism, salt, iterations, ...keys };
}

const entityOf = ({ user, clientId, ip }: QuotaTarget) => ({
  ...(user === undefined ? {} : { user }),
  ...(clientId === undefined ? {} : { clientId }),
  ...(ip === undefined ? {} : { ip }),
});
