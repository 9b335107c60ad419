/** Checks the server's configuration in docs/from-zookeeper.md against ZooKeeper's defaults. */
import { readFileSync } from 'node:fs';
import type { ServerOptionsInput } from '@zkl/server';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { resolveOptions } from '../../packages/server/src/options/resolve-options.ts';

const page = readFileSync(new URL('../../docs/from-zookeeper.md', import.meta.url), 'utf8');
const [configuration] = /^# zkl\.yaml\n.*?(?=^```)/ms.exec(page)!;
const options = resolveOptions(parse(configuration) as ServerOptionsInput);

it('listens on all interfaces, and has the policy that this requires', () => {
  expect(['::', '0.0.0.0']).toContain(options.host);
  expect(options).toMatchObject({ port: 2181, requirePolicy: true });
});

it('grants no longer session timeout than ZooKeeper, so that failovers take no longer', () => {
  expect(options.timing.maxSessionTimeoutMs).toBe(40_000);
});
