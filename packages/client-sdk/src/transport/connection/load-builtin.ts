import type * as Crypto from 'node:crypto';
import type * as Dns from 'node:dns';
import type * as Fs from 'node:fs';
import type * as Http2 from 'node:http2';
import { Module } from 'node:module';
import type * as Tls from 'node:tls';

interface Builtins {
  'node:crypto': typeof Crypto;
  'node:dns': typeof Dns;
  'node:fs': typeof Fs;
  'node:http2': typeof Http2;
  'node:tls': typeof Tls;
}

/**
 * Loads a module of Node.js that not every client needs, on first use. An `import` would also load
 * the parts that the module itself defers, such as `fs.promises`.
 */
export function loadBuiltin<Name extends keyof Builtins>(name: Name): Builtins[Name] {
  // Node.js 21 and 22.0 to 22.2 lack `getBuiltinModule`. `createRequire` is not imported by name,
  // because webpack would then replace the call.
  const loaded: unknown = process.getBuiltinModule?.(name) ?? Module.createRequire(process.execPath)(name);
  return loaded as Builtins[Name];
}
