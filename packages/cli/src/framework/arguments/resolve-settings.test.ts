import { expect, it } from 'vitest';
import { toSettings } from './resolve-settings.ts';

it.each([
  ['a:1, b:2,', ['a:1', 'b:2']],
  ['zkl://a:1,b:2/', ['a:1', 'b:2']],
  ['zkls://a:1', ['https://a:1']],
  ['https://a:1,b:2,?serverName=c', ['https://a:1', 'b:2']],
  ['zkl+srv://crew', ['zkl+srv://crew']],
  ['zkl+srv://crew,a:1', ['zkl+srv://crew', 'a:1']],
  ['a:1,zkl+srv://crew', ['a:1', 'zkl+srv://crew']],
])('reads the endpoints %s from the flag, and from the variable with or without quotes', (text, expected) => {
  expect(toSettings({ endpoints: text }, { ZKL_ENDPOINTS: '?' }).endpoints).toEqual(expected);
  for (const value of [text, `"${text}"`]) expect(toSettings({}, { ZKL_ENDPOINTS: value }).endpoints).toEqual(expected);
});

it('takes the chroot and the options of the SDK, unless a flag overrides them', () => {
  const variables = { ZKL_ENDPOINTS: 'zkl://a:1/shop?timeoutMs=5&server=2&stream=false', ZKL_CA_FILE: "'ca.pem'" };
  const rest = { clientOptions: { chroot: '/shop', stream: false }, access: { caFile: 'ca.pem' } };
  expect(toSettings({}, variables)).toMatchObject({ timeoutMs: 5, server: 2, ...rest });
  expect(toSettings({ timeout: 7, server: 3 }, variables)).toMatchObject({ timeoutMs: 7, server: 3, ...rest });
});

it("ignores an empty variable and a server's data directory, but refuses an empty flag", () => {
  expect(toSettings({}, { ZKL_ENDPOINTS: ' ', ZKL_DATA_DIR: 'a' })).toMatchObject({
    endpoints: undefined,
    folder: undefined,
  });
  for (const endpoints of ['', ',']) expect(() => toSettings({ endpoints }, {})).toThrow('names no server');
});
