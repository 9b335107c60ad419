import { Duplex } from 'node:stream';
import { expect, it, vi } from 'vitest';
import { dialTo } from './dial.ts';

const url = new URL('http://10.0.0.1:7001');

it("has a socket of the program's own send each request at once", () => {
  const setNoDelay = vi.fn();
  const socket = Object.assign(new Duplex(), { setNoDelay });
  expect(dialTo(() => socket, url)).toBe(socket);
  expect(setNoDelay).toHaveBeenCalledWith(true);
});

it('takes what is no socket as it is', () => {
  const tunnel = new Duplex();
  expect(dialTo(() => tunnel, url)).toBe(tunnel);
});
