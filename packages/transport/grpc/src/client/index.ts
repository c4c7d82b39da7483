export * from './address-probe.ts';
export * from './call-definition.ts';
export { BearerTokens, type TokenProvider } from './bearer-tokens.ts';
export { CLIENT_ID_HEADER } from './channel-identity.ts';
export * from './channel.ts';
export * from './node-clock.ts';
export * from './produce-request.ts';
export * from './status-error.ts';
