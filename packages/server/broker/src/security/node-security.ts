// Builds a node's security components from its configuration and shares them between the gates of its
// listeners.

import {
  NamespaceAuthorizer,
  nodeAuthorizer,
  QueueAuthorizer,
  type Authorizer,
  type BrokerContext,
  type OnDenied,
} from '@tidemark/api';
import { ANONYMOUS, isSasl, listenerProtocol, type Listener } from '@tidemark/config';
import { acceptedScramCredentials, type ScramCredential } from '@tidemark/controller';
import { scramMechanisms } from '@tidemark/core';
import type { ServiceRegistration } from '@tidemark/grpc';
import type { KafkaService, SaslMechanisms } from '@tidemark/kafka';
import { subjectOf, type ConnectionThrottle } from '@tidemark/net';
import type { ProcessContext } from '../grpc/grpc-context.ts';
import { withAuthInterceptor } from './auth-interceptor.ts';
import { authServiceRegistration } from './auth-service.ts';
import { AuthenticationThrottle } from './authentication-throttle.ts';
import { CertificatePrincipals } from './certificate-principals.ts';
import { clientAuthInterceptor } from './client-auth-interceptor.ts';
import { forwardedCallInterceptor } from './forwarded-caller.ts';
import { JwtAuthenticator } from './jwt-authenticator.ts';
import { PasswordAuthenticator } from './password-authenticator.ts';
import { RejectionLog } from './rejection-log.ts';
import { saslMechanisms } from './sasl-mechanisms.ts';
import { ScramAuthenticator } from './scram-authenticator.ts';
import { ScramExchanges } from './scram-exchanges.ts';
import { securityWarnings } from './security-warnings.ts';
import { StreamSessionMonitor } from './stream-session-monitor.ts';
import { TokenSessions } from './token-sessions.ts';
import type { TokenVerifier } from './token-verifier.ts';

/** Accepts calls on all listeners of a kind and passes them to the services. */
export interface ServiceListeners {
  serve(kind: 'CLIENT', servicesOf: (listener: Listener) => readonly ServiceRegistration[]): void;
  /**
   * Serves the Kafka protocol on all KAFKA listeners. The simulator omits this method, because it has no TCP.
   */
  serveKafka?(serviceOf: (listener: Listener) => KafkaService): void;
  /** Throttles new client connections. The simulator omits this method, because it has no TCP. */
  throttleClients?(throttle: ConnectionThrottle): void;
}

type Parts = Pick<ProcessContext, 'authorizer' | 'config' | 'clock' | 'log' | 'metadata' | 'metrics'>;

export function authorizerOf({ config, metadata }: Pick<Parts, 'config' | 'metadata'>): Authorizer {
  return new QueueAuthorizer(
    new NamespaceAuthorizer(nodeAuthorizer(config, metadata), () => metadata.image.access),
    () => metadata.image,
  );
}

export class NodeSecurity {
  readonly #parts: Parts;
  readonly #logins: ScramAuthenticator;
  readonly #passwords: PasswordAuthenticator;
  readonly #tokens: JwtAuthenticator | undefined;
  readonly #streams: StreamSessionMonitor;

  /** `verify` is undefined if OAUTHBEARER is not enabled. */
  constructor(parts: Parts, verify: TokenVerifier | undefined) {
    const { config, clock, log, metadata, metrics } = parts;
    this.#parts = parts;
    for (const warning of securityWarnings(config)) log.warn(warning);
    const credentialsOf = (
      user: string,
      mechanism: ScramCredential['mechanism'],
    ): readonly (ScramCredential | undefined)[] =>
      acceptedScramCredentials(metadata.image.access, user, mechanism, clock.wallMs());
    const lifetimeMs = config.get('connections.max.reauth.ms');
    const sessions = new TokenSessions({ clock, lifetimeMs, credentialsOf });
    const exchanges = new ScramExchanges(clock, () => metadata.image.access);
    const limit = new AuthenticationThrottle(
      clock,
      config.get('connection.failed.authentication.delay.ms'),
      (user) => scramMechanisms.flatMap((mechanism) => credentialsOf(user, mechanism)),
    );
    this.#logins = new ScramAuthenticator({
      exchanges,
      sessions,
      limit,
      rejections: new RejectionLog(clock, log, 'an authentication failed'),
      metrics: metrics.security,
    });
    // gRPC and the console accept cleartext passwords even if PLAIN is disabled. In that case, passwords are
    // checked only against the credentials of enabled SCRAM mechanisms.
    const enabled = config.get('sasl.enabled.mechanisms');
    const usable = scramMechanisms.filter((each) => enabled.includes('PLAIN') || enabled.includes(each));
    this.#passwords = new PasswordAuthenticator({
      findCredential: (user, password) => exchanges.findCredential(usable, user, password),
      logins: this.#logins,
      limit,
      metrics: metrics.security,
    });
    this.#tokens =
      verify && new JwtAuthenticator({ clock, verify, logins: this.#logins, metrics: metrics.security });
    this.#streams = new StreamSessionMonitor(clock, sessions);
  }

  /** Starts to serve clients on all client listeners. */
  serve<Context extends ProcessContext>(
    listeners: ServiceListeners,
    context: Context,
    servicesOf: (own: Context, onDenied: OnDenied) => readonly ServiceRegistration[],
  ): void {
    listeners.serve('CLIENT', (listener) => {
      const own = { ...context, listenerName: listener.name, listenerKind: listener.kind };
      return this.#intercepted(listener, own, servicesOf(own, this.deniedLog()));
    });
  }

  /** The services for calls of other nodes on behalf of their clients; see `PeerCalls`. */
  forwarded<Context extends ProcessContext>(
    context: Context,
    servicesOf: (own: Context, onDenied: OnDenied) => readonly ServiceRegistration[],
  ): readonly ServiceRegistration[] {
    // These calls come from clients that run inside other nodes, so responses must contain the brokers' PEER
    // addresses.
    const own = { ...context, listenerName: 'PEER', listenerKind: 'PEER' };
    return withAuthInterceptor(servicesOf(own, this.deniedLog()), forwardedCallInterceptor);
  }

  /** Logs denied calls, at a limited rate. */
  deniedLog(): OnDenied {
    const { clock, log } = this.#parts;
    const rejections = new RejectionLog(clock, log, 'a call was rejected: the principal is not authorized');
    return (rpc, { principal, host }) => rejections.report({ rpc, principal, host });
  }

  /** What a KAFKA listener needs to serve its clients. */
  kafkaService({ name }: Listener, context: ProcessContext & BrokerContext): KafkaService {
    const { clock, log } = this.#parts;
    const closed = new RejectionLog(clock, log, 'a Kafka client was disconnected');
    return {
      context: { ...context, listenerName: name, listenerKind: 'KAFKA' },
      ...this.authenticationOf(name),
      unavailableCause: () => context.backups.awaitedRestore.cause,
      onDenied: this.deniedLog(),
      onClosed: (remoteAddress, cause) => closed.report({ listener: name, remoteAddress, cause }),
      onFatal: context.onFatal,
    };
  }

  /** How a KAFKA or CONSOLE listener identifies its clients. */
  authenticationOf(listener: string): Pick<KafkaService, 'principalOf' | 'sasl'> {
    const { config } = this.#parts;
    const principals = new CertificatePrincipals(config, listener);
    return {
      principalOf: ({ certificate }) =>
        certificate === undefined ? ANONYMOUS : principals.ofSubject(subjectOf(certificate)),
      sasl: isSasl(listenerProtocol(config, listener)) ? this.#saslMechanisms() : undefined,
    };
  }

  #saslMechanisms(): SaslMechanisms {
    const { config } = this.#parts;
    return saslMechanisms({ config, logins: this.#logins, tokens: this.#tokens, passwords: this.#passwords });
  }

  /** Wraps the services of a client listener in its gate. */
  #intercepted(
    { name }: Listener,
    context: ProcessContext,
    services: readonly ServiceRegistration[],
  ): readonly ServiceRegistration[] {
    const { config, metrics } = this.#parts;
    const interceptor = clientAuthInterceptor({
      config,
      listenerName: name,
      connections: context.connections,
      sessions: this.#logins.sessions,
      passwords: this.#passwords,
      tokens: this.#tokens,
      streams: this.#streams,
      metrics: metrics.security,
    });
    const requests = isSasl(listenerProtocol(config, name));
    const own = requests ? [authServiceRegistration(context, this.#logins)] : [];
    return withAuthInterceptor([...services, ...own], interceptor);
  }

  close(): void {
    this.#streams.close();
  }
}
