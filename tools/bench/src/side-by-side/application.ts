// The process that runs the loads of one system. It stays warm from one load to the next, and is replaced
// after a failure.
import { fork, type ChildProcess } from 'node:child_process';
import { messageOf } from '@tidemark/harness';
import type { Figures } from './meter.ts';

type Response = { readonly figures: Figures } | { readonly problem: string };

/** How much longer than planned a load may take. */
const GRACE_SECONDS = 60;

export class Application<Request extends { readonly seconds: number }> {
  readonly #program: URL;
  #child: ChildProcess | undefined;

  /** `program` calls `serveLoads`. */
  constructor(program: URL) {
    this.#program = program;
  }

  async measure(request: Request): Promise<Figures> {
    const child = (this.#child ??= fork(this.#program));
    const limitSeconds = Math.ceil(request.seconds + GRACE_SECONDS);
    let timer: NodeJS.Timeout | undefined;
    const response = await new Promise<Response>((resolve) => {
      const fail = (problem: string): void => resolve({ problem });
      timer = setTimeout(fail, limitSeconds * 1_000, `it did not finish within ${limitSeconds} s`);
      child.once('message', resolve).once('exit', () => fail('the application has exited'));
      child.send(request, (error) => error !== null && fail(error.message));
    });
    clearTimeout(timer);
    child.removeAllListeners('exit');
    if ('figures' in response) return response.figures;
    child.kill('SIGKILL');
    this.#child = undefined;
    throw new Error(response.problem);
  }
}

/**
 * Runs in the application's process. `measure` need not clean up after a failure, because the process is then
 * killed.
 */
export function serveLoads(measure: (request: never) => Promise<Figures>): void {
  const respond = (response: Response): void => void process.send!(response);
  const fail = (error: unknown): void => respond({ problem: messageOf(error) });
  process.on('unhandledRejection', fail).on('disconnect', () => process.exit());
  process.on(
    'message',
    (request) => void measure(request as never).then((figures) => respond({ figures }), fail),
  );
}
