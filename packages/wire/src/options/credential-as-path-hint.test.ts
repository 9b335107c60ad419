import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { expect, it } from 'vitest';
import { pathHint } from './credential-as-path-hint.ts';

const key = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  .privateKey.export({ type: 'pkcs8', format: 'pem' })
  .toString();
const token = `zkl_${randomBytes(32).toString('base64url')}`;
const jwt = 'eyJhbGciOiJFUzI1NiJ9.eyJzdWIiOiJhIn0.c2lnbmF0dXJl';
const base64 = (text: string): string => Buffer.from(text).toString('base64');

it('accepts ordinary paths', () => {
  for (const path of ['zkl_deploy.token', '/run/secrets/ca.pem']) expect(pathHint(path)).toBeUndefined();
});

it('recognises a credential in place of its path', () => {
  for (const text of [key, `/app/${key}`, base64(key), token, base64(token), jwt])
    expect(pathHint(text)).toContain('not a path');
});
