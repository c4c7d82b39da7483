import type { HttpRequest, HttpResponse } from '../http-client.ts';

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
  /** Since the Unix epoch. Undefined for static keys. */
  readonly expiresAtMs?: number;
}

export type Send = (request: HttpRequest) => Promise<HttpResponse>;

export interface CredentialSource {
  /** For errors: "no credentials from NAME". */
  readonly name: string;
  /** The operator's next step if `load` fails. */
  readonly remedy: string;
  readonly load: (send: Send) => Promise<Credentials>;
}

const MAX_QUOTED_CHARACTERS = 500;

/** Prepares a server's text for an error message. Servers sometimes quote the request. */
export function withoutSecrets(text: string, secrets: readonly (string | undefined)[]): string {
  return secrets
    .reduce<string>((rest, secret = '') => (secret === '' ? rest : rest.replaceAll(secret, '[hidden]')), text)
    .slice(0, MAX_QUOTED_CHARACTERS);
}
