// The encryption of the credentials in backups.
import { expect } from 'chai';
import { secretCipher } from '../src/security/secret-cipher.ts';

const SECRET = 'sixteen characters';
const PLAINTEXT = new TextEncoder().encode('the keys of ann');

describe('the cipher of a secret', () => {
  const cipher = secretCipher(SECRET);

  it('decrypts what version 1 of the format has stored', async () => {
    const stored = Buffer.from(
      'Abk7pepkc6iU4ytRxVnmynIhZ1a7IbqhOnBhe/RRWBPeKdLkwND5fpH3w2GoWRKbzTDVbQUFUlNXF6F5',
      'base64',
    );
    expect(await cipher.decrypt(stored)).to.deep.equal(PLAINTEXT);
  });

  it('uses a new salt and nonce each time, and only the same secret decrypts @extended', async () => {
    const [one, other] = await Promise.all([cipher.encrypt(PLAINTEXT), cipher.encrypt(PLAINTEXT)]);
    expect(one.subarray(1, 17)).not.to.deep.equal(other.subarray(1, 17));
    expect(one.subarray(17, 29)).not.to.deep.equal(other.subarray(17, 29));
    expect(Buffer.from(one).includes('ann')).to.equal(false);
    expect(await secretCipher(SECRET).decrypt(one)).to.deep.equal(PLAINTEXT);
    expect(await secretCipher(`${SECRET}!`).decrypt(one)).to.equal(undefined);
  });

  it('rejects a change in any part, and truncated bytes @extended', async () => {
    const stored = await cipher.encrypt(PLAINTEXT);
    // The version, the salt, the nonce, the tag and the ciphertext.
    const changed = [0, 1, 17, 29, 45].map((position) =>
      stored.map((byte, at) => (at === position ? byte ^ 1 : byte)),
    );
    for (const bytes of [...changed, stored.subarray(0, 44), stored.subarray(0, -1), new Uint8Array(0)])
      expect(await cipher.decrypt(bytes)).to.equal(undefined);
  });
});
