// Starts measured-node.js, and sends it commands.

import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';

export interface Measurement {
  readonly heapBytes: number;
  readonly chargedBytes: number;
  /** The charge for stored state. */
  readonly stateBytes: number;
  /** The resident memory outside the heap. */
  readonly nativeBytes: number;
  readonly chargedBufferBytes: number;
}

export class MeasuredProcess {
  readonly ports: Readonly<Record<string, number>>;
  readonly #child: ChildProcess;
  readonly #pending: ((result: never) => void)[] = [];

  /**
   * The node has the listeners CLIENT, KAFKA and PEER, and `CLIENT_SECURE` and `KAFKA_SECURE` with
   * `protocol`.
   */
  static async start(protocol: string, settings: Readonly<Record<string, string>>): Promise<MeasuredProcess> {
    const listeners = ['CLIENT', 'KAFKA', 'PEER', 'CLIENT_SECURE', 'KAFKA_SECURE'];
    const all = {
      listeners: listeners.map((name) => `${name}://127.0.0.1:0`).join(),
      'listener.security.protocol.map': `CLIENT_SECURE:${protocol},KAFKA_SECURE:${protocol}`,
      'client.http.enable': 'true',
      ...settings,
    };
    const child = fork(new URL('measured-node.js', import.meta.url), [JSON.stringify(all)], {
      execArgv: ['--expose-gc', '--no-flush-bytecode', '--single-threaded-gc'],
      // glibc then returns large buffers to the system as soon as they are freed.
      env: { ...process.env, MALLOC_MMAP_THRESHOLD_: '131072' },
    });
    child.on('exit', () => child.emit('error', new Error('the node has exited')));
    const [ports] = (await once(child, 'message')) as [Record<string, number>];
    return new MeasuredProcess(child, ports);
  }

  private constructor(child: ChildProcess, ports: Readonly<Record<string, number>>) {
    this.#child = child;
    this.ports = ports;
    child.on('message', ([id, result]: [number, never]) => this.#pending[id]!(result));
  }

  command<Result>(name: string, argument?: unknown): Promise<Result> {
    this.#child.send([this.#pending.length, name, argument]);
    return new Promise((resolve) => void this.#pending.push(resolve));
  }

  async stop(): Promise<void> {
    this.#child.removeAllListeners('exit').kill('SIGKILL');
    await once(this.#child, 'exit');
  }
}
