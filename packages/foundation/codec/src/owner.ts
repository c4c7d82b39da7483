// The client on whose behalf a broker acts after the request has ended.

import { flag, optional, struct, text, type FieldCodec } from './field-codec.ts';

/** Everything that ACLs and quotas depend on. */
export interface Owner {
  /** The client's principal, such as `User:alice`. */
  readonly principal: string;
  /** The IP address from which the client connected. */
  readonly host: string;
  /** `client.id`, or an empty string if the client sent none. */
  readonly clientId: string;
  /**
   * Whether the user had a password in the cluster. If so, deleting the password revokes all of the owner's
   * permissions, even if ACLs for the user remain.
   */
  readonly hadPassword?: boolean | undefined;
}

export const ownerCodec: FieldCodec<Owner> = struct<Owner>({
  principal: text,
  host: text,
  clientId: text,
  hadPassword: optional(flag),
});
