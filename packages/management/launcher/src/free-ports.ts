// Chooses TCP ports for servers that bind them later, or again after a restart. The ports are outside the
// ephemeral range, from which the system serves `listen(0)` and outgoing connections. A UDP socket with the
// same number reserves each against other callers in any process.
import { randomInt } from 'node:crypto';
import { createSocket, type Socket } from 'node:dgram';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:net';

type PortRange = readonly [first: number, last: number];

/** Below the default ephemeral ranges of Linux, macOS and Windows, and below the node ports of Kubernetes. */
const PREFERRED: PortRange = [20_000, 29_999];
/** Browsers and `fetch` block some lower ports. */
const USABLE: PortRange = [10_081, 65_535];
const MIN_RANGE_PORTS = 1_000;

/** True if a server can currently listen on this loopback port. */
export async function isFreePort(port: number): Promise<boolean> {
  const server = createServer();
  const isFree = new Promise<boolean>((resolve) => {
    server.once('error', () => resolve(false));
    server.listen({ host: '127.0.0.1', port, exclusive: true }, () => server.close(() => resolve(true)));
  });
  return isFree;
}

/**
 * Returns unused loopback ports. No other call returns them until `released` is aborted or this process
 * exits.
 */
export async function freePorts(count: number, released?: AbortSignal): Promise<readonly number[]> {
  const [first, last] = rangeOutside(await ephemeralRange());
  const size = last - first + 1;
  const start = randomInt(size);
  const reserved = new Map<number, Socket>();
  const release = (): void => {
    for (const socket of reserved.values()) socket.close();
  };
  for (let tried = 0; reserved.size < count; tried++) {
    if (tried === size) {
      release();
      throw new Error(`fewer than ${count} ports from ${first} to ${last} are free on 127.0.0.1`);
    }
    const port = first + ((start + tried) % size);
    // Reserve first: the probe binds the port for a moment, and must not do that to the port of another
    // caller.
    const socket = await reserve(port);
    if (socket !== undefined && (await isFreePort(port))) reserved.set(port, socket);
    else socket?.close();
  }
  if (released?.aborted === true) release();
  else released?.addEventListener('abort', release, { once: true });
  return [...reserved.keys()];
}

/**
 * Returns a range of ports outside the given ephemeral range. If there is not enough room, returns PREFERRED
 * although it overlaps.
 */
export function rangeOutside([first, last]: PortRange): PortRange {
  const candidates = [PREFERRED, USABLE].flatMap(([from, to]): PortRange[] => [
    [from, Math.min(to, first - 1)],
    [Math.max(from, last + 1), to],
  ]);
  return candidates.find(([from, to]) => to - from >= MIN_RANGE_PORTS) ?? PREFERRED;
}

async function ephemeralRange(): Promise<PortRange> {
  // Systems other than Linux use the range of RFC 6335.
  const text = await readFile('/proc/sys/net/ipv4/ip_local_port_range', 'utf8').catch(() => '49152 65535');
  const [first, last] = text.split(/\s+/);
  return [Number(first), Number(last)];
}

function reserve(port: number): Promise<Socket | undefined> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4').unref();
    socket.once('error', () => socket.close(() => resolve(undefined)));
    socket.bind({ address: '127.0.0.1', port, exclusive: true }, () => resolve(socket));
  });
}
