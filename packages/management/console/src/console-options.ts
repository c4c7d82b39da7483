// What the console needs from its broker. It reaches the cluster only through `connect`, so it has no
// permissions of its own.

import type { NodeMemory } from '@tidemark/async';
import type { ClientOptions } from '@tidemark/client';
import type { BrokerConfig } from '@tidemark/config';
import type { Clock } from '@tidemark/core';
import type { PeerConnection } from '@tidemark/net';
import type { Credentials } from './session-schemas.ts';

export interface ConsoleUser {
  /** Such as `User:alice`. */
  readonly principal: string;
  /** The IP address of the browser, or of its proxy. */
  readonly host: string;
}

export interface Login {
  readonly principal: string;
  /** Returns false once the login has expired, or its credential was changed or removed. */
  isValid(): boolean;
}

export type ConsoleAuthentication =
  /**
   * Without a login, the connection identifies the user, who may be anonymous. If `principalOf` returns
   * undefined, the request is rejected.
   */
  | { principalOf(connection: PeerConnection): string | undefined }
  | {
      readonly methods: readonly Credentials['method'][];
      /** Rejects with SASL_AUTHENTICATION_FAILED or THROTTLING_QUOTA_EXCEEDED. */
      login(credentials: Credentials, host: string): Promise<Login>;
    };

export interface ConsoleOptions {
  readonly nodeId: number;
  readonly clusterId: string;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly memory: NodeMemory;
  readonly log: Readonly<Record<'info' | 'warn' | 'error', (fields: object, message: string) => void>>;
  readonly advertisedHost: string;
  readonly authentication: ConsoleAuthentication;
  readonly namespaceOf: (principal: string) => string | undefined;
  /** Whether this node knows no active controller, and too few voters respond to elect one. */
  readonly isMajorityLost: () => boolean;
  /** Options for clients that have the ACLs and quotas of this user. */
  readonly connect: (caller: ConsoleUser & { readonly clientId: string }) => ClientOptions;
}
