// Parses `listener.security.protocol.map`, with Kafka's protocol names. Listeners that are not listed use
// PLAINTEXT. SSL means TLS. With SASL_PLAINTEXT and SASL_SSL, clients authenticate with SCRAM.

export const securityProtocols = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const;
export type SecurityProtocol = (typeof securityProtocols)[number];

export const isTls = (protocol: SecurityProtocol): boolean => protocol.endsWith('SSL');
export const isSasl = (protocol: SecurityProtocol): boolean => protocol.startsWith('SASL_');

const EXAMPLE = 'Use NAME:PROTOCOL[,NAME:PROTOCOL...], for example CLIENT:SSL,PEER:SSL.';

export function isSecurityProtocol(text: string): text is SecurityProtocol {
  return (securityProtocols as readonly string[]).includes(text);
}

/** `members` must be valid according to `checkProtocolMap`. */
export function parseProtocolMap(members: readonly string[]): ReadonlyMap<string, SecurityProtocol> {
  return new Map(
    members.map((member) => {
      const [name = '', protocol = ''] = member.split(':', 2).map((part) => part.trim().toUpperCase());
      return [name, protocol as SecurityProtocol];
    }),
  );
}

export function checkProtocolMap(members: readonly string[]): { cause: string; remedy: string } | undefined {
  const names = new Set<string>();
  for (const member of members) {
    const match = /^\s*([\w-]+)\s*:\s*([A-Za-z_]+)\s*$/.exec(member);
    if (match === null) return { cause: `${JSON.stringify(member)} has no protocol`, remedy: EXAMPLE };
    const name = match[1]!.toUpperCase();
    const protocol = match[2]!.toUpperCase();
    if (!isSecurityProtocol(protocol)) {
      return {
        cause: `${JSON.stringify(match[2])} is not a security protocol`,
        remedy: `Use one of ${securityProtocols.join(', ')}.`,
      };
    }
    if (names.has(name)) return { cause: `lists ${name} twice`, remedy: EXAMPLE };
    names.add(name);
  }
  return undefined;
}
