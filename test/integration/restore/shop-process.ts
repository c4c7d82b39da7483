// Runs the applications of the restore drill, and collects what they report.
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { until } from '../../eventually.ts';
import type { Step } from './shop.ts';

/** One run of the applications. */
export class Shop {
  readonly #child: ChildProcess;
  readonly #steps: [Step, string][] = [];

  constructor(addresses: readonly string[]) {
    this.#child = fork(new URL('shop.ts', import.meta.url), addresses, { execArgv: ['--import=tsx'] });
    this.#child.on('message', (step: [Step, string]) => this.#steps.push(step));
  }

  ids(wanted: Step): string[] {
    return this.#steps.filter(([step]) => step === wanted).map(([, id]) => id);
  }

  /** Resolves with all orders so far, after `count` more. */
  async placeOrders(count: number): Promise<readonly string[]> {
    const total = this.ids('placed').length + count;
    await this.until(() => this.ids('placed').length >= total);
    return this.ids('placed');
  }

  async stopOrders(): Promise<void> {
    this.#child.send('stop');
    await this.until(() => this.ids('stopped').length > 0);
  }

  until(condition: () => boolean | Promise<boolean>): Promise<void> {
    return until(condition).catch((cause: unknown) => {
      throw new Error(`${String(cause)}; last errors of the shop: ${this.ids('error').slice(-5).join('\n')}`);
    });
  }

  hasDone(step: Step, ids: readonly string[]): Promise<void> {
    return this.until(() => without(ids, this.ids(step)).length === 0);
  }

  async kill(): Promise<void> {
    if (this.#child.kill('SIGKILL')) await once(this.#child, 'exit');
  }
}

export const without = (ids: readonly string[], others: readonly string[]): string[] =>
  ids.filter((id) => !others.includes(id));
export const within = (ids: readonly string[], others: readonly string[]): string[] =>
  ids.filter((id) => others.includes(id));
