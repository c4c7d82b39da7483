// The writers of a load, which repeat an action until they are stopped, and the errors of its clients.
import { pause } from '../deploy/compose/steps.js';

export class Loops {
  errors = [];
  #isStopped = false;
  #running = [];

  /** Calls `action` with 0, 1, 2 and so on. Its first error ends the loop. */
  repeat(pauseMs, action) {
    const loop = async () => {
      for (let count = 0; !this.#isStopped; count++) {
        await action(count);
        await pause(pauseMs);
      }
    };
    this.#running.push(this.watch(loop()));
  }

  /** Adds the error of `work` to `errors`. */
  watch(work) {
    return work.catch((error) => void this.errors.push(error));
  }

  /** Resolves when the last action of each loop has ended. */
  async stop() {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }
}

export function requireNoErrors(...loads) {
  const errors = loads.flatMap((load) => load.errors);
  if (errors.length > 0) throw new Error(`the clients got ${errors.length} errors, first: ${errors[0]}`);
}
