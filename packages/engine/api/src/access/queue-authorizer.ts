// Lets a queue's dead-letter topic and event log inherit the permissions of the queue's job topic. An ACL on
// the inheriting topic can allow more, and a denial on either topic wins. Write permission is not inherited,
// because the brokers write these two topics themselves.

import type { MetadataImage } from '@tidemark/controller';
import type { AclOperation, AclResourceType } from '@tidemark/core';
import type { AccessDecision, Authorizer } from './authorizer.ts';
import type { Caller } from './caller.ts';

export class QueueAuthorizer implements Authorizer {
  readonly #acls: Authorizer;
  readonly #image: () => Pick<MetadataImage, 'queueOwning'>;

  constructor(acls: Authorizer, image: () => Pick<MetadataImage, 'queueOwning'>) {
    this.#acls = acls;
    this.#image = image;
  }

  restricts(caller: Caller): boolean {
    return this.#acls.restricts(caller);
  }

  hint(caller: Caller): string | undefined {
    return this.#acls.hint?.(caller);
  }

  allows(caller: Caller, operation: AclOperation, type: AclResourceType, name: string): boolean {
    return this.restricts(caller) && this.#queueOf(operation, type, name) !== undefined
      ? this.explain(caller, operation, type, name).allowed
      : this.#acls.allows(caller, operation, type, name);
  }

  allowsSome(caller: Caller, operation: AclOperation, type: AclResourceType): boolean {
    return this.#acls.allowsSome(caller, operation, type);
  }

  explain(caller: Caller, operation: AclOperation, type: AclResourceType, name: string): AccessDecision {
    const own = this.#acls.explain(caller, operation, type, name);
    const queue = this.#queueOf(operation, type, name);
    if (queue === undefined || own.reason === 'denied-by-acl') return own;
    const inherited = this.#acls.explain(caller, operation, type, queue);
    return own.reason === 'allowed-by-acl' && inherited.reason !== 'denied-by-acl' ? own : inherited;
  }

  #queueOf(operation: AclOperation, type: AclResourceType, name: string): string | undefined {
    const owner = type === 'topic' && operation !== 'write' ? this.#image().queueOwning(name) : undefined;
    return owner?.role === 'jobs' ? undefined : owner?.queue.name;
  }
}
