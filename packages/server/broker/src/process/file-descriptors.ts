// Divides the file descriptors of the process between log files, clients, and the rest, such as connections
// between nodes.

import { readFileSync } from 'node:fs';

/**
 * Fraction of the open-files limit that client connections cannot use. The reserve is capped at
 * `MAX_RESERVED` descriptors.
 */
const RESERVED = 0.2;
const MAX_RESERVED = 1_000;
/** Fraction of the open-files limit that the log directory may use. */
const LOG_FILES = 0.25;

/**
 * The maximum number of descriptors for the log directory. Undefined if the limit of the process is not
 * known.
 */
export function maxLogDescriptors(limits: string): number | undefined {
  const limit = openFilesLimit(limits);
  return limit === undefined ? undefined : Math.max(4, Math.floor(limit * LOG_FILES));
}

/**
 * Returns the highest file descriptor number that a client connection may have. The system always assigns the
 * lowest free number, so a socket with number N shows that at least N other descriptors are in use. `limits`
 * is the content of `/proc/self/limits`.
 */
export function maxClientDescriptor(limits: string): number {
  const limit = openFilesLimit(limits);
  return limit === undefined ? Infinity : limit - Math.min(MAX_RESERVED, Math.ceil(limit * RESERVED));
}

function openFilesLimit(limits: string): number | undefined {
  const limit = /^Max open files\s+(\d+)/m.exec(limits)?.[1];
  return limit === undefined ? undefined : Number(limit);
}

/** The limits of this process, or an empty string if the system does not provide them. */
export function processLimits(): string {
  try {
    return readFileSync('/proc/self/limits', 'utf8');
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code === 'ENOENT') return '';
    throw thrown;
  }
}
