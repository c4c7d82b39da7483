// Describes what keeps this process running, for the report about a test process that hangs.
import { ChildProcess } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { Server, Socket } from 'node:net';

const MAX_LISTED = 12;
const MAX_COMMAND_LENGTH = 160;

/**
 * Running child processes. Node's list of handles omits a child after `unref()`, although the child may still
 * hold the pipes of this process.
 */
const children = new Set();
subscribe('child_process', ({ process: child }) => void children.add(child));

/** It asks each child instead of listening for `exit`, because a test can remove a child's listeners. */
function runningChildren() {
  for (const child of children)
    if (child.exitCode !== null || child.signalCode !== null) children.delete(child);
  return [...children].filter(({ pid }) => pid !== undefined);
}

/** Map from a handle to the test file during which the handle was first seen. */
const origins = new WeakMap();

/** Returns the IDs of the running child processes. A child that could not be started has no ID. */
export const childPids = () => runningChildren().map(({ pid }) => pid);

function describe(handle) {
  if (handle instanceof ChildProcess)
    return `child process ${handle.pid} (${handle.spawnargs.join(' ').slice(0, MAX_COMMAND_LENGTH)})`;
  if (handle instanceof Server) return `server on port ${handle.address()?.port}`;
  if (handle instanceof Socket)
    return handle.remotePort ? `connection to port ${handle.remotePort}` : 'socket or pipe';
  return handle.constructor.name;
}

/**
 * Returns one description for each child process, server, socket and other open handle, and the number of
 * pending timers.
 * @param {string} file The running test file. A handle that was opened by an earlier file is listed with the
 *   name of that file.
 */
export function describeOpenHandles(file) {
  // The documented `getActiveResourcesInfo` returns only type names, without ports or commands.
  const handles = new Set([...runningChildren(), ...process._getActiveHandles()]);
  for (const stream of [process.stdin, process.stdout, process.stderr]) handles.delete(stream);
  for (const handle of handles) if (!origins.has(handle)) origins.set(handle, file);
  const listed = [...handles]
    .slice(0, MAX_LISTED)
    .map((handle) => describe(handle) + (origins.get(handle) === file ? '' : ` from ${origins.get(handle)}`));
  if (handles.size > MAX_LISTED) listed.push(`${handles.size - MAX_LISTED} more handles`);
  const timers = process.getActiveResourcesInfo().filter((type) => type === 'Timeout').length;
  return timers === 0 ? listed : [...listed, `${timers} ${timers === 1 ? 'timer' : 'timers'}`];
}
