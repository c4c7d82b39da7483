// Validates the names of hosts, which become part of certificates, paths, settings and shell commands.
import { isIPv4 } from 'node:net';
import { usageFailure } from '../../exit.ts';

const LABEL = /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/;
const MAX_NAME_LENGTH = 253;

/** Returns the name in lower case. */
export function parseName(text: string): string {
  const name = text.trim().toLowerCase();
  const isDnsName =
    name.length <= MAX_NAME_LENGTH &&
    !/^[\d.]+$/.test(name) &&
    name.split('.').every((each) => LABEL.test(each));
  if (isDnsName || isIPv4(name)) return name;
  throw usageFailure(
    `"${text}" is neither a DNS name nor an IPv4 address`,
    'use a name such as host1.example.com or 10.0.0.1, without a user or a port',
  );
}

/**
 * Like `parseName`, but also rejects names that other hosts cannot reach, such as localhost, and names that
 * are already in `others`.
 */
export function parseHostName(text: string, others: readonly string[]): string {
  const name = parseName(text);
  if (/(^|\.)localhost$/.test(name) || (isIPv4(name) && /^(127|0)\./.test(name))) {
    throw usageFailure(
      `other hosts and containers cannot reach ${name}`,
      'use the address of the host in your network; for a cluster on this machine, run `tidemark dev --brokers 3`',
    );
  }
  if (others.includes(name)) {
    throw usageFailure(
      `${name} is already a host of the cluster`,
      `each node needs its own host; a new machine with the same name only needs a copy of hosts/${name}`,
    );
  }
  return name;
}
