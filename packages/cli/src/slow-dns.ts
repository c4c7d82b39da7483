// Extends the default timeouts of a command if DNS is slow. They are short, so that a frozen broker is
// noticed soon, and would otherwise expire before the first connection. `--timeout` is never extended.
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { CommandContext } from './command-context.ts';

/** Faster lookups fit into every default timeout, in ms. */
const SLOW_LOOKUP_MS = 200;
/**
 * Estimate of how many DNS lookups a request waits for in sequence. It may need lookups for the first broker,
 * for probes of all addresses and for the controller, and Node runs only two at a time.
 */
const LOOKUPS_IN_SEQUENCE = 5;

export async function extendTimeoutsForSlowDns(context: CommandContext): Promise<CommandContext> {
  const { cluster } = context;
  if (cluster.patient) return context;
  const host = cluster.brokers[0]!.replace(/^\[|\]?:\d+$/g, '');
  // IP addresses are not measured: they need no DNS, but their lookup can still take long on a busy machine.
  if (isIP(host) !== 0) return context;
  const startedMs = performance.now();
  // If the lookup fails, the client reports that.
  await Promise.allSettled([lookup(host)]);
  const tookMs = Math.round(performance.now() - startedMs);
  if (tookMs < SLOW_LOOKUP_MS) return context;
  context.io.stderr.write(`DNS is slow: the lookup of ${host} took ${tookMs} ms\n`);
  const dnsAllowanceMs = tookMs * LOOKUPS_IN_SEQUENCE;
  return {
    ...context,
    cluster: { ...cluster, dnsAllowanceMs, timeoutMs: cluster.timeoutMs + dnsAllowanceMs },
  };
}
