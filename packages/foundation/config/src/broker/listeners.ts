// Parses `listeners` and `advertised.listeners`: `NAME://host:port`, separated by commas. CLIENT listeners
// serve Tidemark clients (gRPC), KAFKA clients that use the Kafka protocol, PEER other nodes, HTTP metrics
// and health checks, and CONSOLE the web console. Additional client listeners have a suffix, such as
// `CLIENT_HOST` or `KAFKA_HOST`. broker-listeners.ts maps the names of a Kafka configuration to these.

const kinds = ['CLIENT', 'KAFKA', 'PEER', 'HTTP', 'CONSOLE'] as const;
export type ListenerKind = (typeof kinds)[number];

export const isListenerKind = (text: string): text is ListenerKind =>
  (kinds as readonly string[]).includes(text);

/** An item of `listeners` or `advertised.listeners`. */
export interface ListenerAddress {
  /** The listener's name in upper case. */
  readonly name: string;
  /** `0.0.0.0`, `::` or an empty host means all interfaces. IPv6 addresses have no brackets. */
  readonly host: string;
  /** 0 for any free port. */
  readonly port: number;
}

export interface Listener extends ListenerAddress {
  /** What the listener serves. The kind is also the prefix of `name`. */
  readonly kind: ListenerKind;
  /** The name in the configuration, if that is a name of Kafka such as PLAINTEXT or CONTROLLER. */
  readonly alias?: string;
  /** The node needs this listener, but it is not configured. If its port is in use, any free one will do. */
  readonly isImplicit?: boolean;
}

/** The part of a listener's name before `_`: CLIENT_HOST has the kind CLIENT. */
export const listenerKind = (name: string): string => name.split('_', 1)[0]!;

type ParsedListener =
  | { readonly ok: true; readonly listener: ListenerAddress }
  | { readonly ok: false; readonly cause: string; readonly remedy: string };

const SYNTAX = /^([\w-]+):\/\/(\[[0-9a-fA-F:.]+\]|[^:/\s]*):(\d{1,5})$/;
const EXAMPLE = 'Use NAME://host:port, for example CLIENT://0.0.0.0:9290.';

function parseListener(text: string): ParsedListener {
  const match = SYNTAX.exec(text);
  if (match === null) {
    return { ok: false, cause: `${JSON.stringify(text)} is not a listener`, remedy: EXAMPLE };
  }
  const port = Number(match[3]);
  if (port > 65535) {
    return {
      ok: false,
      cause: `port ${port} is out of range`,
      remedy: 'Use a port from 1 to 65535, or 0 for any free port.',
    };
  }
  return {
    ok: true,
    listener: { name: match[1]!.toUpperCase(), host: match[2]!.replace(/^\[|\]$/g, ''), port },
  };
}

/** Throws if a value is invalid. Settings are already validated. */
export function parseListeners(texts: readonly string[]): readonly ListenerAddress[] {
  return texts.map((text) => {
    const parsed = parseListener(text);
    if (!parsed.ok) throw new RangeError(`${parsed.cause}. ${parsed.remedy}`);
    return parsed.listener;
  });
}

export function isWildcardHost(host: string): boolean {
  return host === '0.0.0.0' || host === '::' || host === '';
}

export function isLoopbackHost(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127(\.\d+){3}$/.test(host);
}

/** Returns `host:port`, with brackets around an IPv6 address. */
export function hostAndPort(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Checks the syntax, and that names and addresses are unique. */
export function checkListeners(texts: readonly string[]): { cause: string; remedy: string } | undefined {
  const names = new Set<string>();
  const ports = new Map<string, string>();
  for (const text of texts) {
    const parsed = parseListener(text);
    if (!parsed.ok) return parsed;
    const { name, host, port } = parsed.listener;
    if (names.has(name)) {
      return {
        cause: `lists ${name} twice`,
        remedy: 'Use a different name for each listener: CLIENT_<SUFFIX> or KAFKA_<SUFFIX>.',
      };
    }
    names.add(name);
    const address = hostAndPort(host || '0.0.0.0', port);
    const other = ports.get(address);
    if (port !== 0 && other !== undefined) {
      return {
        cause: `${other} and ${name} share ${address}`,
        remedy: 'Use a different port for each listener.',
      };
    }
    ports.set(address, name);
  }
  return undefined;
}

/**
 * Returns the addresses that clients and other nodes use to connect, one for each listener. A listener
 * without an advertised address uses the address that it is bound to, or `hostName` if it is bound to all
 * interfaces. Port 0 is replaced by the actual port from `boundPorts`, which maps listener names to ports.
 */
export function advertisedListeners(
  listeners: readonly Listener[],
  advertised: readonly ListenerAddress[],
  hostName: string,
  boundPorts: ReadonlyMap<string, number>,
): readonly Listener[] {
  return listeners.map((listener) => {
    const bound = boundPorts.get(listener.name) ?? listener.port;
    const advertisedListener = advertised.find(({ name }) => name === listener.name);
    if (advertisedListener !== undefined)
      return {
        ...listener,
        host: advertisedListener.host || hostName,
        port: advertisedListener.port || bound,
      };
    return { ...listener, port: bound, host: isWildcardHost(listener.host) ? hostName : listener.host };
  });
}
