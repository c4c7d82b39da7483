// ACLs and a quota for all owners, which a test changes directly.

import type { Owner } from '@tidemark/codec';
import { failure, type Failure } from '@tidemark/core';
import type { OwnerPolicy } from '@tidemark/replica';

export class TestPolicy implements OwnerPolicy {
  /** Such as `read jobs`. */
  denied: readonly string[] = [];
  /** Writes are throttled when this many bytes were charged. */
  quotaBytes = Infinity;
  chargedBytes = 0;

  authorize({ principal }: Owner, operation: string, topic: string): Failure | undefined {
    if (!this.denied.includes(`${operation} ${topic}`)) return undefined;
    return failure('TOPIC_AUTHORIZATION_FAILED', `${principal} may not ${operation} ${topic}`);
  }

  throttleMs(): number {
    return this.chargedBytes < this.quotaBytes ? 0 : 300;
  }

  charge(_owner: Owner, bytes: number): void {
    this.chargedBytes += bytes;
  }
}
