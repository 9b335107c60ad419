import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { expect, it } from 'vitest';
import { checkKeyPair, pemBlocks, pemText, readPrivateKey } from './pem.ts';

const block = (body: string, label = 'CERTIFICATE'): string =>
  `-----BEGIN ${label}-----\n${body}\n-----END ${label}-----\n`;
const [first, second] = [block('AAAA'), block('BBBB', 'TRUSTED CERTIFICATE')];
const read = (content: string | Buffer): string[] => pemBlocks(pemText(Buffer.from(content)), 'certificate', 'f');
const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });

it.each([
  ['without final newlines', first.trim() + second.trim()],
  ['as a list', `[${first.trim()} ${second.trim()}]`],
  ['indented', (first + second).replaceAll(/^/gm, '  ')],
  ['with a key and remarks', `0 Bag Attributes: \xe9\n${block('CCCC', 'PRIVATE KEY')}${first}subject=x\n${second}`],
  ['in two encodings', Buffer.concat([Buffer.from(`\ufeff${first}`, 'utf16le'), Buffer.from(`\ufeff${second}`)])],
  ['with carriage returns', first.replaceAll('\n', '\r\n') + second.replaceAll('\n', '\r')],
  [
    'around blocks that are commented out',
    `${first}#${block('CCCC')}${block('DDDD').replaceAll(/^-/gm, '# -')}${second}`,
  ],
])('reads certificates %s', (_, content) => {
  expect(read(content)).toEqual([first, second]);
});

it.each([
  ['DER format', privateKey.export({ type: 'pkcs8', format: 'der' })],
  ['DER format', privateKey.export({ type: 'sec1', format: 'der' })],
  ['PKCS#12 format', Buffer.from('308203f20201033082', 'hex')],
  ['PKCS#12 format', Buffer.from('30800201033080', 'hex')],
  ['of type PKCS7', block('AAAA', 'PKCS7')],
  ['of type CERTIFICATE REQUEST', block('AAAA', 'CERTIFICATE REQUEST')],
  ['truncated', first.slice(0, 32)],
  ['no PEM-encoded certificate', ''],
  ['a line of its own', JSON.stringify(first)],
  ['a line of its own', btoa(first)],
])('names the cause: %s (%#)', (cause, content) => {
  expect(() => read(content)).toThrow(cause);
});

it.each(['pkcs8', 'sec1'] as const)('says that a %s key is encrypted', (type) => {
  const text = privateKey.export({ type, format: 'pem', cipher: 'aes-128-cbc', passphrase: 'secret' }).toString();
  expect(() => readPrivateKey(text, 'f', createPrivateKey)).toThrow('the key in f is encrypted');
});

it('distinguishes a chain in the wrong order from a wrong key', () => {
  const chain = ['own', 'ca'].map((name) => ({ checkPrivateKey: (key: string) => key === name }));
  expect(() => checkKeyPair(chain, 'own', 'c', 'k')).not.toThrow();
  expect(() => checkKeyPair(chain, 'ca', 'c', 'k')).toThrow('wrong order: certificate 2');
  expect(() => checkKeyPair(chain, 'other', 'c', 'k')).toThrow('does not match');
});
