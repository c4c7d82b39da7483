// The AbortSignal of a job. While the event loop is blocked, no timer can abort it, so reading its state also checks the lock.

/** `check` aborts the controller if the lock has ended. */
export function lockController(check: () => void): AbortController {
  const controller = new AbortController();
  const { signal } = controller;
  const checked = (name: 'aborted' | 'reason' | 'throwIfAborted'): PropertyDescriptor => ({
    get: (): unknown => {
      check();
      return Reflect.get(AbortSignal.prototype, name, signal);
    },
  });
  Object.defineProperties(signal, {
    aborted: checked('aborted'),
    reason: checked('reason'),
    throwIfAborted: checked('throwIfAborted'),
  });
  return controller;
}
