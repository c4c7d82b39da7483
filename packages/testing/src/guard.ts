// The test process's connection to the guard process (`guard-main.ts`).
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { cleanEnvironment } from '@tidemark/launcher';
import type { GuardCalls, GuardMethod, GuardResponse } from './guard-calls.ts';

interface Waiting {
  readonly resolve: (result: never) => void;
  readonly reject: (error: Error) => void;
}

export class Guard {
  /** A temporary folder that the guard process removes. */
  readonly folder: string;
  readonly #process: ChildProcess;
  readonly #waiting = new Map<number, Waiting>();
  #calls = 0;

  constructor() {
    this.folder = mkdtempSync(join(tmpdir(), 'tidemark-testing-'));
    const script = createRequire(import.meta.url).resolve('#guard');
    // Runs in its own process group, so that a signal to the test's group, such as Ctrl-C, does not end the
    // guard before it has cleaned up.
    this.#process = spawn(process.execPath, [script, this.folder], {
      detached: true,
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      env: cleanEnvironment(),
    });
    this.#process.on('message', (message) => this.#settle(message as GuardResponse));
    const fail = (why: string): void => {
      for (const { reject } of this.#waiting.values()) reject(new Error(`the guard of the cluster ${why}`));
      this.#waiting.clear();
    };
    this.#process.on('error', (error) => fail(`failed: ${error.message}`));
    this.#process.on('exit', () => fail('has ended'));
    this.#hold(false);
  }

  call<Method extends GuardMethod>(
    method: Method,
    ...parameters: Parameters<GuardCalls[Method]>
  ): Promise<ReturnType<GuardCalls[Method]>> {
    const call = ++this.#calls;
    return new Promise((resolve, reject) => {
      this.#waiting.set(call, { resolve, reject });
      this.#hold(true);
      this.#process.send({ call, method, parameters }, (error) => {
        if (error !== null) this.#settle({ call, error: error.message });
      });
    });
  }

  /** Kills all running brokers and removes the folder. */
  async close(): Promise<void> {
    if (this.#process.exitCode !== null || this.#process.signalCode !== null) return;
    this.#process.ref();
    const ended = once(this.#process, 'exit');
    this.#process.disconnect();
    const [code] = (await ended) as [number | null];
    if (code !== 0) throw new Error(`the guard of the cluster failed; remove ${this.folder} manually`);
  }

  #settle({ call, result, error }: GuardResponse): void {
    const waiting = this.#waiting.get(call);
    this.#waiting.delete(call);
    if (this.#waiting.size === 0) this.#hold(false);
    if (error === undefined) waiting?.resolve(result as never);
    else waiting?.reject(new Error(error));
  }

  /** The guard keeps this process running only while a response is pending. */
  #hold(isHeld: boolean): void {
    const change = isHeld ? 'ref' : 'unref';
    this.#process[change]();
    this.#process.channel?.[change]();
  }
}
