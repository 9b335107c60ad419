import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { expect, it } from 'vitest';
import { pathMistake, tokenMistake } from './credential-mistakes.js';
import { checkKeyPair, pemBlocks, pemText } from './pem.js';

const key = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  .privateKey.export({ type: 'pkcs8', format: 'pem' })
  .toString();
const body = key.split('\n').slice(1, -2);
const token = `zkl_${randomBytes(32).toString('base64url')}`;
const jwt = 'eyJhbGciOiJFUzI1NiJ9.eyJzdWIiOiJhIn0.c2lnbmF0dXJl';
const base64 = (text: string, encoding?: BufferEncoding): string => Buffer.from(text, encoding).toString('base64');
const wrapped = (text: string): string => text.replaceAll(/.{40}/g, '$&\n');

it.each([
  ['in quotes', `"${key}"`],
  ['in quotes', `TLS_KEY='${key.trim()}'\n`],
  ['\\n in place of its line breaks', key.replaceAll('\n', '\\n')],
  ['\\n in place of its line breaks', JSON.stringify(key.replaceAll('\n', '\r\n'))],
  ['\\n in place of its line breaks', JSON.stringify(JSON.stringify(key))],
  ['on one line', key.replaceAll('\n', ' ')],
  ['on one line', key.replaceAll('\n', '')],
  ['in quotes, and on one line', `"${key.replaceAll('\n', ' ')}"`],
  ['encoded in base64', base64(key)],
  ['encoded in base64', wrapped(base64(`Bag Attributes\n${key}`))],
  ['encoded in base64', `"${base64(key, 'utf16le')}"`],
  ['without the lines -----BEGIN', body.join('\n')],
])('refuses a key with the cause: %s (%#)', (cause, text) => {
  const read = () => pemBlocks(pemText(Buffer.from(text)), 'private key', 'f');
  expect(read).toThrow(cause);
  expect(read).not.toThrow(body[1]!.slice(0, 12));
});

it('names the quote that hides the first certificate of a chain', () => {
  const chain = `"${'-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n'.repeat(2)}"`;
  expect(pemBlocks(chain, 'certificate', 'c')).toHaveLength(1);
  expect(() => checkKeyPair([{ checkPrivateKey: () => false }], key, 'c', 'k', chain)).toThrow('in quotes');
});

it.each([
  ['in quotes', `"${token}"`],
  ['in quotes', `'${jwt}'`],
  ['in quotes', `\u201c${token}\u201d`],
  ['base64', base64(token)],
  ['base64', wrapped(base64(`${jwt}\n`))],
  ['ends with \\n', `${token}\\n`],
  ['"Bearer"', `Bearer ${token}`],
  ['name of a variable', `ZKL_TOKEN=${token}`],
  ['hash', `sha256:${'0a'.repeat(32)}`],
  ['several lines', `${token}\n${token}`],
  ['swapped', key],
])('names the mistake in a token: %s (%#)', (cause, text) => {
  expect(tokenMistake(text)).toContain(cause);
});

it('finds no mistake in ordinary tokens and paths', () => {
  const random = Buffer.from(Array.from({ length: 32 }, (_, at) => (at * 157 + 11) % 256));
  for (const text of [token, jwt, random.toString('base64'), random.toString('hex'), 'secret'])
    expect(tokenMistake(text), text).toBeUndefined();
  for (const path of ['zkl_deploy.token', '/run/secrets/ca.pem']) expect(pathMistake(path)).toBeUndefined();
});

it('recognises a credential in place of its path', () => {
  for (const text of [key, `/app/${key}`, base64(key), token, base64(token), jwt])
    expect(pathMistake(text)).toContain('not a path');
});
