// Parses the client's message of an OAUTHBEARER exchange (RFC 7628, section 3.1):
// `n,a=USER,^Aauth=Bearer TOKEN^A^A`, where ^A is the byte 1 and `a=USER` is optional. Other pairs of names
// and values are ignored.

export interface OauthbearerMessage {
  /** Empty, or the user that the client expects to be. */
  readonly authorizationId: string;
  readonly token: string;
}

const SEPARATOR = '\x01';
const HEADER = /^n,(?:a=([^,]*))?,$/;
const TOKEN = /^auth=Bearer +([\w.~+/=-]+)$/i;

/** Returns undefined if the message is malformed. */
export function parseOauthbearerMessage(message: Uint8Array): OauthbearerMessage | undefined {
  const [header = '', ...pairs] = Buffer.from(message).toString('utf8').split(SEPARATOR);
  const start = HEADER.exec(header);
  const token = pairs.flatMap((pair) => TOKEN.exec(pair)?.[1] ?? [])[0];
  if (start === null || token === undefined || pairs.at(-1) !== '' || pairs.at(-2) !== '') return undefined;
  // RFC 5801 escapes these two characters.
  const authorizationId = (start[1] ?? '').replaceAll('=2C', ',').replaceAll('=3D', '=');
  return { authorizationId, token };
}
