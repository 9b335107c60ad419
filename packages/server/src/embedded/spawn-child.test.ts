import { expect, it } from 'vitest';
import { inheritedFlags } from './spawn-child.ts';

it("gives the child the flags for TLS, DNS and Yarn's resolver, and no others", () => {
  const nodeOptions = '--require "/my app/.pnp.cjs" --require ./tracing.js --use-openssl-ca --max-old-space-size=64';
  expect(
    inheritedFlags(nodeOptions, ['--inspect', '--dns-result-order', 'ipv4first', '--watch', '--tls-min-v1.3']),
  ).toEqual(['--require=/my app/.pnp.cjs', '--use-openssl-ca', '--dns-result-order=ipv4first', '--tls-min-v1.3']);
});
