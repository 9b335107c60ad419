import type { Identity } from '@zkl/client-sdk/web';
import { afterEach, expect, it, vi } from 'vitest';

afterEach(() => {
  vi.unstubAllGlobals();
  vi.resetModules();
});

/** Loads the module as a page at `url` does. `openStorage` may throw, as a browser's getter can. */
async function load(url: string, openStorage: () => object) {
  vi.stubGlobal('location', Object.assign(new URL(url), { reload: () => undefined }));
  vi.stubGlobal('history', { replaceState: () => undefined });
  vi.stubGlobal('addEventListener', () => undefined);
  for (const name of ['sessionStorage', 'localStorage']) {
    // Stubbing first makes `unstubAllGlobals` remove the getter.
    vi.stubGlobal(name, undefined);
    Object.defineProperty(globalThis, name, { get: openStorage, configurable: true });
  }
  return import('./credentials.ts');
}

it('keeps the token and the drafts of another cluster on the same origin when signing out', async () => {
  const other = { 'zkl-token /prod/console/': 'token', 'zkl-draft /prod/console/ "ops" /a': '1 typed' };
  const items: Record<string, string> = {
    ...other,
    'zkl-token /test/console/': 'token',
    'zkl-draft /test/console/ "ops" /a': '1 typed',
  };
  Object.setPrototypeOf(items, {
    get length() {
      return Object.keys(items).length;
    },
    key: (index: number) => Object.keys(items)[index],
    getItem: (key: string) => items[key] ?? null,
    removeItem: (key: string) => Reflect.deleteProperty(items, key),
  });
  await load('http://127.0.0.1/test/console/', () => items);
  const { signOut } = await import('../sign-out.ts');
  (await import('./connection.ts')).recordIdentity({ caller: 'ops' } as Identity);
  vi.stubGlobal('confirm', () => true);
  signOut();
  expect({ ...items }).toEqual(other);
});

it('redeems the link of zkl console in a browser that blocks site data', async () => {
  vi.stubGlobal('fetch', () => Promise.resolve(new Response('secret')));
  const { restoreCredentials, isProxied } = await load('http://127.0.0.1/console/#code=abc', () => {
    throw new DOMException('Access is denied for this document.', 'SecurityError');
  });
  await restoreCredentials();
  expect(isProxied()).toBe(true);
});
