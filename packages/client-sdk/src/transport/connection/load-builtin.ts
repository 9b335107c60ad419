import type * as Crypto from 'node:crypto';
import type * as Dns from 'node:dns';
import type * as Fs from 'node:fs';
import type * as Http2 from 'node:http2';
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
  return process.getBuiltinModule(name) as Builtins[Name];
}
