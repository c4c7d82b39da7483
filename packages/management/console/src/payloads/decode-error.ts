// Why a payload cannot be decoded. It concerns only that payload, and its message is shown to the user.

/** Messages quote schemas, which can have long names. */
const MAX_MESSAGE_LENGTH = 500;

export class DecodeError extends Error {
  constructor(message: string, options?: ErrorOptions) {
    super(message.slice(0, MAX_MESSAGE_LENGTH), options);
  }
}
