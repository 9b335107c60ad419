import type * as Crypto from 'node:crypto';
import type * as Http2 from 'node:http2';
import { Module } from 'node:module';
import type * as Tls from 'node:tls';

interface Builtins {
  'node:crypto': typeof Crypto;
  'node:http2': typeof Http2;
  'node:tls': typeof Tls;
}

/** Loads a large module of Node.js on first use, because a client in clear text needs none. */
export function loadBuiltin<Name extends keyof Builtins>(name: Name): Builtins[Name] {
  // Node.js 21 and 22.0 to 22.2 lack `getBuiltinModule`. `createRequire` is not imported by name,
  // because webpack would then replace the call.
  const loaded: unknown = process.getBuiltinModule?.(name) ?? Module.createRequire(process.execPath)(name);
  return loaded as Builtins[Name];
}
