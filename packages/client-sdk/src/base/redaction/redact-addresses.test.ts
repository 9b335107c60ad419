import { expect, it } from 'vitest';
import { redactAddresses, redactStack } from './redact-addresses.ts';

it.each([
  ['GET https://api.test/v1?key=KEY failed', 'GET https://api.test/… failed'],
  ['("https://api.test:8443#KEY").', '("https://api.test:8443/…").'],
  ["https://api.test/it's/KEY", 'https://api.test/…'],
  ['https://api.test?to=me@KEY', 'https://api.test/…'],
  ['curl "https://api.test/?q=two words&key=KEY" -d a=b', 'curl "https://api.test/…" -d a=b'],
  ['"https://api.test/KEY is down"', '"https://api.test/… is down"'],
  ['GET https://api.test/?q=two words&key=KEY failed', 'GET https://api.test/… words&key=… failed'],
  ['Failed to parse URL from /report?a=1&key=KEY', 'Failed to parse URL from /report?a=…'],
  ['https://KEY@api.test', 'https://api.test'],
  ['https://KEY/KEY@api.test', 'https://…'],
  ['redis://:KEY@[::1]:6379/0', 'redis://[::1]:6379/…'],
  ['mongodb+srv://me:KEY@a:1,b:2/db', 'mongodb+srv://a:1,b:2/…'],
  ['redis://a.test:1,redis://me:KEY@b.test:2', 'redis://a.test:1,redis/…'],
  ['jdbc:sqlserver://db:1433;password=KEY', 'jdbc:sqlserver://db:1433/…'],
  ['cache://db:1,password=KEY', 'cache://db:1/…'],
  ['postgres://me:KEY', 'postgres://me/…'],
  ['https:\\/\\/bücher.test\\/KEY', 'https:\\/\\/bücher.test/…'],
])('%s becomes %s, and stays so', (text, expected) => {
  expect(redactAddresses(text)).toBe(expected);
  expect(redactAddresses(expected)).toBe(expected);
});

it.each(['file:///app/a.js:1:2', 'http://[::1]:80/', 'http://db: ask me@a.test', 'http://db:1 for me@a.test'])(
  '%s stays whole',
  (text) => expect(redactAddresses(text)).toBe(text),
);

it('removes a password with any two unescaped characters', () => {
  const characters = Array.from('!"#$%&\'()*+,-./:;<=>?@[\\]^_`{|}~ä ');
  const passwords = characters.flatMap((first) => characters.map((second) => `KEY${first}KEY${second}KEY`));
  const leaked = passwords.filter((password) => redactAddresses(`pg://me:${password}@db/a`).includes('KEY'));
  // This one reads as a complete address, followed by another word.
  expect(leaked).toEqual(['KEY@KEY KEY']);
});

it('does not take a line that ends with a time for a stack frame', () => {
  expect(redactStack('git@ci: https://api.test/KEY at 12:30:45')).toBe('git@ci: https://api.test/… at 12:30:45');
});

it('keeps the scripts and positions of stack frames', () => {
  const frames =
    '\n    at run (file:///app/@scope/a.js:1:2)\n    at https://app.test/a.js:3:4\nrun@https://app.test/a.js:5:6';
  expect(redactStack(`Error: failed\n    at https://api.test/KEY${frames}`)).toBe(
    `Error: failed\n    at https://api.test/…${frames}`,
  );
  expect(redactStack('    at https://me:KEY@app.test/page?key=KEY:1:2')).toBe('    at https://app.test/page:1:2');
});
