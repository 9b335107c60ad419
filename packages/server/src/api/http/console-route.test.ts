import { expect, it } from 'vitest';
import { consoleRoute } from './console-route.ts';
import type { HttpRequest, HttpResponse } from './http-types.ts';

function get(option: 'auto' | 'on' | 'off', isOpen: boolean): Promise<string> {
  return new Promise((resolve) => {
    let status = 0;
    const response = {
      writeHead: (code: number) => (status = code),
      end: (body: string) => resolve(`${status} ${body}`),
    };
    consoleRoute(option, () => isOpen)(
      '/',
      { method: 'GET', headers: {} } as HttpRequest,
      response as unknown as HttpResponse,
    );
  });
}

it.each([
  ['auto', false, /^302 /],
  ['auto', true, /^404 .*full access.*--console on/],
  ['on', true, /^302 /],
  ['off', false, /^404 .*--console on/],
] as const)('with console %s, and open to everybody: %s', async (option, isOpen, expected) => {
  expect(await get(option, isOpen)).toMatch(expected);
});
