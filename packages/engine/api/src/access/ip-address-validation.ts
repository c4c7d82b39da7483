// The IP addresses in ACLs and quotas must be written exactly as those of callers. In any other notation a
// rule would never match.

import type { NodeContext } from '../node-context.ts';

/** Returns what is wrong with the address, or undefined. */
export function validateIpAddress(
  { canonicalAddress }: Pick<NodeContext, 'canonicalAddress'>,
  address: string,
): string | undefined {
  const given = JSON.stringify(address);
  const written = canonicalAddress(address);
  if (written === undefined) return `${given} is not a valid IP address`;
  if (written.startsWith('::ffff:')) return `${given} is an IPv4-mapped IPv6 address: use the IPv4 address`;
  return written === address ? undefined : `${given} is not in canonical form: use ${written}`;
}
