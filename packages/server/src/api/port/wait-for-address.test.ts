import { expect, it } from 'vitest';
import type { PortError } from '../../base/errors/port-error.ts';
import { portErrorOf } from '../../base/errors/port-error.ts';
import { waitForAddress } from './wait-for-address.ts';

const failed = (code: string): PortError => portErrorOf(Object.assign(new Error(code), { code }), 'db1', 7001);

it('tries until the address is there, and tells each reason once', async () => {
  const codes = ['EAI_AGAIN', 'EAI_AGAIN', 'ENOTFOUND', 'EADDRNOTAVAIL', 'EADDRNOTAVAIL'];
  const reported: string[] = [];
  const open = (): Promise<string> => {
    const code = codes.shift();
    return code === undefined ? Promise.resolve('open') : Promise.reject(failed(code));
  };
  expect(await waitForAddress(open, ({ message }) => reported.push(message), 1)).toBe('open');
  expect(reported).toEqual([
    expect.stringContaining('the host name db1 does not resolve (EAI_AGAIN)'),
    expect.stringContaining('the host name db1 does not resolve (ENOTFOUND)'),
    expect.stringContaining('db1:7001 is not an address of this machine'),
  ]);
});

it.each(['EADDRINUSE', 'EACCES', 'EINVAL'])('does not wait after %s', async (code) => {
  const open = (): Promise<never> => Promise.reject(failed(code));
  await expect(waitForAddress(open, () => undefined, 1)).rejects.toMatchObject({ cause: { code } });
});
