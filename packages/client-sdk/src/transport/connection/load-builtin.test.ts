import { connect } from 'node:tls';
import { expect, it } from 'vitest';
import { loadBuiltin } from './load-builtin.js';

it('loads a module without process.getBuiltinModule, as on Node.js 22.2', () => {
  const original = Object.getOwnPropertyDescriptors(process).getBuiltinModule;
  Reflect.deleteProperty(process, 'getBuiltinModule');
  try {
    expect(loadBuiltin('node:tls').connect).toBe(connect);
  } finally {
    Object.defineProperty(process, 'getBuiltinModule', original ?? {});
  }
});
