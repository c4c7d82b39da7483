// Sends changes of remote logs to the controller. One request is in flight, and the changes that arrive
// meanwhile share the next one.

import type { RemoteLogChange } from '@tidemark/controller';
import { failure, isFailure, TidemarkError, type Failure } from '@tidemark/core';
import type { MetadataNode } from '@tidemark/quorum';

export type ControllerClient = Pick<MetadataNode, 'readBarrier' | 'submit'>;

const MAX_CHANGES = 100;

export class RemoteCommits {
  readonly #controller: ControllerClient;
  readonly #timeoutMs: number;
  readonly #onFatal: (cause: unknown) => void;
  readonly #waiting: {
    readonly change: RemoteLogChange;
    readonly settle: (failed: Failure | undefined) => void;
  }[] = [];
  #isSending = false;

  constructor(controller: ControllerClient, timeoutMs: number, onFatal: (cause: unknown) => void) {
    this.#controller = controller;
    this.#timeoutMs = timeoutMs;
    this.#onFatal = onFatal;
  }

  /**
   * Resolves when the image of this broker contains the outcome: undefined, or an error of `alterRemoteLogs`.
   * After REQUEST_TIMED_OUT, the change may still take effect.
   */
  commit(change: RemoteLogChange): Promise<Failure | undefined> {
    return new Promise((settle) => {
      this.#waiting.push({ change, settle });
      if (!this.#isSending) this.#send().catch(this.#onFatal);
    });
  }

  /**
   * Resolves when the image of this broker has all changes that were committed before the call. Rejects with
   * TidemarkError.
   */
  async catchUp(): Promise<void> {
    const applied = await this.#controller.readBarrier(this.#timeoutMs);
    if (isFailure(applied)) throw TidemarkError.from(applied);
  }

  async #send(): Promise<void> {
    this.#isSending = true;
    while (this.#waiting.length > 0) {
      const batch = this.#waiting.splice(0, MAX_CHANGES);
      const response = await this.#submit(batch.map(({ change }) => change));
      batch.forEach(({ settle }, at) => {
        const result = isFailure(response)
          ? failure('REQUEST_TIMED_OUT', `the controller has not confirmed the change: ${response.message}`)
          : response.results[at]!;
        settle(result.ok ? undefined : result);
      });
    }
    this.#isSending = false;
  }

  async #submit(changes: readonly RemoteLogChange[]) {
    const response = await this.#controller.submit({ type: 'alterRemoteLogs', changes }, this.#timeoutMs);
    if (isFailure(response)) return response;
    const applied = await this.#controller.readBarrier(this.#timeoutMs);
    return isFailure(applied) ? applied : response;
  }
}
