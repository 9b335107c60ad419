import { generateKeyPairSync, sign } from 'node:crypto';
import { vi } from 'vitest';
import { fileWith } from '../auth/support.ts';
import type { Cleanup } from '../support/cleanup.ts';

const { publicKey, privateKey } = generateKeyPairSync('ed25519');

/** The server options that accept the tokens of {@link jwtOf}. */
export async function jwtOptions(cleanup: Cleanup) {
  const jwksFile = await fileWith(cleanup, JSON.stringify({ keys: [publicKey.export({ format: 'jwk' })] }));
  return { jwksFile, jwtIssuer: 'issuer', jwtAudience: 'zkl' };
}

/** A signed token that is valid for ten minutes. */
export function jwtOf(caller: string): string {
  const claims = { iss: 'issuer', aud: 'zkl', sub: `id:${caller}`, exp: Math.floor(Date.now() / 1_000) + 600 };
  const text = [{ alg: 'EdDSA' }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  return `${text}.${sign(null, Buffer.from(text), privateKey).toString('base64url')}`;
}

/** Advances the clock of the servers in this process by an hour. */
export function expireJwts(cleanup: Cleanup): void {
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 3_600_000, shouldAdvanceTime: true });
  cleanup.add(() => vi.useRealTimers());
}
