// Separates the client's work from the asynchronous context of its caller. Otherwise, the stores of
// AsyncLocalStorage, such as a request's user or span, would pass from the first call to the connections and
// loops that it starts, and from one handler to the next.
import { AsyncResource } from 'node:async_hooks';

/** Node cannot create an empty context. This one is from the time when the library was loaded. */
const root = new AsyncResource('Tidemark');

/** Calls `work` in a new context, which inherits nothing from the caller and passes nothing back to it. */
export function detached<T>(work: () => T): T {
  // On Node 20, `enterWith` changes the current resource, so each call needs a resource of its own.
  return root.runInAsyncScope(newResource).runInAsyncScope(work);
}

const newResource = (): AsyncResource => new AsyncResource('Tidemark');
