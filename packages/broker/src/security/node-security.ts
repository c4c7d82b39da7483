// Builds a node's security components from its configuration and shares them between the gates of its listeners.

import {
  aclAuthorizerOf,
  openToAll,
  type Authorizer,
  type BrokerContext,
  type OnDenied,
} from '@tidemark/api';
import { ANONYMOUS, isSasl, listenerProtocol, type Listener } from '@tidemark/config';
import { acceptedScramCredentials, type ScramCredential } from '@tidemark/controller';
import { scramMechanisms, type ScramMechanism } from '@tidemark/core';
import type { ServiceRegistration } from '@tidemark/grpc';
import type { KafkaService, SaslMechanisms } from '@tidemark/kafka';
import { subjectOf, type ConnectionThrottle } from '@tidemark/net';
import type { ProcessContext } from '../grpc/grpc-context.ts';
import type { ConnectionOf } from '../listeners/listeners.ts';
import { authRegistration } from './auth-service.ts';
import { AuthenticationLimit } from './authentication-limit.ts';
import { CertificatePrincipals } from './certificate-principals.ts';
import { clientGate } from './client-gate.ts';
import { forwardedCallGate } from './forwarded-caller.ts';
import { gatedServices } from './gated-services.ts';
import { openDoors } from './open-doors.ts';
import { OpenStreams } from './open-streams.ts';
import { RefusalLog } from './refusal-log.ts';
import { saslMechanisms } from './sasl-mechanisms.ts';
import { ScramExchanges } from './scram-exchanges.ts';
import { ScramLogins } from './scram-logins.ts';
import { TokenLogins } from './token-logins.ts';
import { TokenSessions } from './token-sessions.ts';
import type { TokenVerifier } from './token-verifier.ts';

/** Accepts calls on all listeners of a kind and passes them to the services. */
export interface ServiceListeners {
  serve(
    kind: 'CLIENT',
    servicesOf: (listener: Listener, connectionOf: ConnectionOf) => readonly ServiceRegistration[],
  ): void;
  /** Missing in the simulator, which has no TCP. */
  serveKafka?(serviceOf: (listener: Listener) => KafkaService): void;
  /** Missing in the simulator, too. */
  throttleClients?(throttle: ConnectionThrottle): void;
}

type Parts = Pick<ProcessContext, 'authorizer' | 'config' | 'clock' | 'log' | 'metadata' | 'metrics'>;

export function authorizerOf({ config, metadata }: Pick<Parts, 'config' | 'metadata'>): Authorizer {
  if (config.get('authorizer.class.name') === '') return openToAll;
  return aclAuthorizerOf({ config, metadata });
}

export class NodeSecurity {
  readonly #parts: Parts;
  readonly #logins: ScramLogins;
  readonly #tokens: TokenLogins | undefined;
  readonly #streams: OpenStreams;

  /** `verify` is undefined if OAUTHBEARER is not enabled. */
  constructor(parts: Parts, verify: TokenVerifier | undefined) {
    const { config, clock, log, metadata, metrics } = parts;
    this.#parts = parts;
    for (const door of openDoors(config)) log.warn(door);
    const credentialsOf = (
      user: string,
      mechanism: ScramCredential['mechanism'],
    ): readonly (ScramCredential | undefined)[] =>
      acceptedScramCredentials(metadata.image.access, user, mechanism, clock.wallMs());
    const lifetimeMs = config.get('connections.max.reauth.ms');
    const sessions = new TokenSessions({ clock, lifetimeMs, credentialsOf });
    this.#logins = new ScramLogins({
      exchanges: new ScramExchanges(clock, () => metadata.image.access),
      sessions,
      limit: new AuthenticationLimit(clock, config.get('connection.failed.authentication.delay.ms'), (user) =>
        scramMechanisms.flatMap((mechanism) => credentialsOf(user, mechanism)),
      ),
      refusals: new RefusalLog(clock, log, 'an authentication failed'),
      metrics: metrics.security,
    });
    this.#tokens = verify && new TokenLogins({ verify, logins: this.#logins, metrics: metrics.security });
    this.#streams = new OpenStreams(clock, sessions);
  }

  /** Starts to serve clients on all client listeners. */
  serve<Context extends ProcessContext>(
    listeners: ServiceListeners,
    context: Context,
    servicesOf: (own: Context, onDenied: OnDenied) => readonly ServiceRegistration[],
  ): void {
    listeners.serve('CLIENT', (listener, connectionOf) => {
      const own = { ...context, listenerName: listener.name, listenerKind: listener.kind };
      return this.#gated(listener, connectionOf, own, servicesOf(own, this.#deniedLog()));
    });
  }

  /** The services for calls of other nodes on behalf of their clients; see `PeerCalls`. */
  forwarded<Context extends ProcessContext>(
    context: Context,
    servicesOf: (own: Context, onDenied: OnDenied) => readonly ServiceRegistration[],
  ): readonly ServiceRegistration[] {
    // The clients run in the nodes, so they need the addresses for nodes.
    const own = { ...context, listenerName: 'PEER', listenerKind: 'PEER' };
    return gatedServices(servicesOf(own, this.#deniedLog()), forwardedCallGate);
  }

  #deniedLog(): OnDenied {
    const { clock, log } = this.#parts;
    const refusals = new RefusalLog(clock, log, 'a call was rejected: the principal is not authorized');
    return (rpc, { principal, host }) => refusals.tell({ rpc, principal, host });
  }

  /** What a KAFKA listener needs to serve its clients. */
  kafkaService({ name }: Listener, context: ProcessContext & BrokerContext): KafkaService {
    const { config, clock, log } = this.#parts;
    const closed = new RefusalLog(clock, log, 'a Kafka client was disconnected');
    const protocol = listenerProtocol(config, name);
    const principals = new CertificatePrincipals(config, name);
    return {
      context: { ...context, listenerName: name, listenerKind: 'KAFKA' },
      principalOf: ({ certificate }) =>
        certificate === undefined ? ANONYMOUS : principals.ofSubject(subjectOf(certificate)),
      sasl: isSasl(protocol) ? this.#saslMechanisms() : undefined,
      onDenied: this.#deniedLog(),
      onClosed: (remoteAddress, cause) => closed.tell({ listener: name, remoteAddress, cause }),
      onFatal: context.onFatal,
    };
  }

  #saslMechanisms(): SaslMechanisms {
    const { config, clock, metadata } = this.#parts;
    const mechanismsOf = (user: string): readonly ScramMechanism[] =>
      scramMechanisms.filter((mechanism) =>
        acceptedScramCredentials(metadata.image.access, user, mechanism, clock.wallMs()).some(Boolean),
      );
    return saslMechanisms({ config, logins: this.#logins, tokens: this.#tokens, mechanismsOf });
  }

  /** Wraps the services of a client listener in its gate. */
  #gated(
    { name }: Listener,
    connectionOf: ConnectionOf,
    context: ProcessContext,
    services: readonly ServiceRegistration[],
  ): readonly ServiceRegistration[] {
    const { config, metrics } = this.#parts;
    const gate = clientGate({
      config,
      listenerName: name,
      connectionOf,
      sessions: this.#logins.sessions,
      tokens: this.#tokens,
      streams: this.#streams,
      metrics: metrics.security,
    });
    const asks = isSasl(listenerProtocol(config, name));
    const own = asks ? [authRegistration(context, this.#logins)] : [];
    return gatedServices([...services, ...own], gate);
  }

  close(): void {
    this.#streams.close();
  }
}
