// Maps the certificates of clients and nodes to principals.

import {
  listenerConfig,
  matchesPrincipal,
  PrincipalMapper,
  parsePrincipals,
  userPrincipal,
  type BrokerConfig,
} from '@tidemark/config';

/** Maps certificates to principals by the rules of a listener. */
export class CertificatePrincipals {
  readonly #mapper: PrincipalMapper;

  constructor(config: BrokerConfig, listener: string) {
    this.#mapper = new PrincipalMapper(listenerConfig(config, listener, 'ssl.principal.mapping.rules'));
  }

  /** Returns undefined if no mapping rule matches the subject. */
  ofSubject(subject: string): string | undefined {
    const name = this.#mapper.nameOf(subject);
    return name === undefined || name === '' ? undefined : userPrincipal(name);
  }
}

/** Returns a function that checks whether a certificate subject belongs to a node. */
export function nodeCertificateCheck(config: BrokerConfig): (subject: string) => boolean {
  const principals = new CertificatePrincipals(config, 'PEER');
  const patterns = parsePrincipals(config.get('node.principals'));
  return (subject) => {
    const principal = principals.ofSubject(subject);
    return principal !== undefined && matchesPrincipal(patterns, principal);
  };
}
