import { afterEach, expect, it, vi } from 'vitest';
import { createClient } from '../../index.ts';
import { requireNode } from './require-nodejs.ts';

afterEach(() => void vi.restoreAllMocks().unstubAllGlobals());

function imitate(node: string, userAgent: string | undefined): void {
  const versions = { ...process.versions, node };
  vi.spyOn(process, 'versions', 'get').mockReturnValue(versions);
  vi.stubGlobal('navigator', userAgent && { userAgent });
}

it.each([
  ['20.19.0', undefined],
  ['25.9.0', 'Node.js/25'],
])('createClient refuses Node.js %s, and says what to install', (node, userAgent) => {
  imitate(node, userAgent);
  expect(() => createClient('127.0.0.1:7001')).toThrow(
    `Node.js ${node} is too old for the zkl client: install Node.js 26 or later`,
  );
});

it.each(['Bun/1.3.11', 'Deno/2.8.0', 'Cloudflare-Workers'])('ignores the version that %s imitates', (userAgent) => {
  imitate('22.6.0', userAgent);
  expect(requireNode).not.toThrow();
});
