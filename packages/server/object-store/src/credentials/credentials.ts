export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
  /** Undefined for static keys. */
  readonly expiration?: Date;
}

export interface CredentialSource {
  /** Name of the source in error messages, as in "no credentials from NAME". */
  readonly name: string;
  /** The operator's next step if `load` fails. */
  readonly remedy: string;
  readonly load: () => Promise<Credentials>;
}

const MAX_QUOTED_CHARACTERS = 500;

/**
 * Redacts the secrets in a server's text and truncates it for use in an error message. Servers sometimes
 * quote the request, including its credentials.
 */
export function withoutSecrets(text: string, secrets: readonly (string | undefined)[]): string {
  return secrets
    .reduce<string>((rest, secret = '') => (secret === '' ? rest : rest.replaceAll(secret, '[hidden]')), text)
    .slice(0, MAX_QUOTED_CHARACTERS);
}
