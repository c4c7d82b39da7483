// What operations need from their caller if an admin client is not enough, and the rules for details that may
// be missing.
import type { ClientOptions } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';

export type ClientConfig = Readonly<Record<string, string | number | boolean>>;

export interface OperationContext {
  /** Owned and closed by the caller. */
  readonly admin: Admin;
  /** Ends reading and waiting. Changes that the cluster has accepted continue. */
  readonly signal: AbortSignal;
  /** How long to wait for each broker if all are queried, in ms. */
  readonly brokerTimeoutMs: number;
  /**
   * Options for a consumer or producer with the identity of `admin`. The caller's own settings may override
   * `defaults`, but not `required`.
   */
  clientOptions(defaults: ClientConfig, required?: ClientConfig): ClientOptions;
}

/**
 * Default timeout in ms. Brokers serve these requests from memory, so a slower one is frozen, disconnected or
 * down.
 */
export const RESPONSE_TIMEOUT_MS = 2_000;

/**
 * Resolves with undefined if the request fails with a `TidemarkError`. Use this for optional details whose
 * failure must not keep the remaining output from being shown.
 */
export async function undefinedOnError<T>(response: Promise<T>): Promise<T | undefined> {
  try {
    return await response;
  } catch (error) {
    if (error instanceof TidemarkError) return undefined;
    throw error;
  }
}
