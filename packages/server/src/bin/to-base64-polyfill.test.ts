import { createRequire } from 'node:module';
import { base64Encode } from '@bufbuild/protobuf/wire';
import { expect, it, onTestFinished, vi } from 'vitest';
import { provideToBase64, toBase64 } from './to-base64-polyfill.js';

it('encodes a view of any length as protobuf-es does', () => {
  for (let length = 0; length < 8; length++) {
    const bytes = Uint8Array.of(1, 251, 255, 254, 0, 63, 255, 62, 2).subarray(1, 1 + length);
    expect(toBase64.call(bytes)).toBe(base64Encode(bytes));
    expect(toBase64.call(bytes, { omitPadding: true })).toBe(base64Encode(bytes, 'std_raw'));
    expect(toBase64.call(bytes, { alphabet: 'base64url', omitPadding: true })).toBe(base64Encode(bytes, 'url'));
    expect(toBase64.call(bytes, { alphabet: 'base64url' })).toHaveLength(base64Encode(bytes).length);
  }
});

it('is used by a copy of protobuf-es that is loaded afterwards', () => {
  const prototype = Uint8Array.prototype as unknown as { toBase64: () => string };
  const isNative = Reflect.has(prototype, 'toBase64');
  provideToBase64();
  const spy = vi.spyOn(prototype, 'toBase64');
  onTestFinished(() => {
    spy.mockRestore();
    if (!isNative) Reflect.deleteProperty(prototype, 'toBase64');
  });
  const loaded = createRequire(import.meta.url)('@bufbuild/protobuf/wire') as { base64Encode: typeof base64Encode };
  expect(loaded.base64Encode(Uint8Array.of(255))).toBe('/w==');
  expect(spy).toHaveBeenCalledOnce();
});
