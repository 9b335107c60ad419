import { createClient, type Client } from '@zkl/client-sdk';
import { checkAdapter, drainOf } from '@zkl/client-sdk/internal';
import { zklCoordinator } from '@zkl/node-cron';
import { Redlock } from '@zkl/redlock';
import { Redlock as Redlock4 } from '@zkl/redlock/v4';
import { describe, expect, it } from 'vitest';
import { readManifest } from '../../../tools/packages.ts';

const manifestOf = (name: string) => readManifest(`${import.meta.dirname}/../../../packages/${name}`);
const { version } = manifestOf('client-sdk');

it.each(['nestjs', 'node-cron', 'redlock'])('%s brings no SDK of its own', (name) => {
  const { dependencies = {}, peerDependencies } = manifestOf(name);
  expect(Object.keys(dependencies)).not.toContain('@zkl/client-sdk');
  expect(peerDependencies).toMatchObject({ '@zkl/client-sdk': `~${version}` });
});

it('the SDK accepts an adapter of another patch, but not of another release', () => {
  const name = '@zkl/redlock';
  expect(() => checkAdapter({ name, version: version.replace(/^(\d+\.\d+).*/, '$1.99') })).not.toThrow();
  // 0.1 is a prefix of 0.10, and equal to it as a number.
  for (const other of ['0.1.0', '0.99.0']) {
    expect(() => checkAdapter({ name, version: other })).toThrow(
      `${name} ${other} does not work with @zkl/client-sdk ${version}`,
    );
  }
});

describe.each<[string, (client: Client) => unknown]>([
  ['node-cron', (client) => zklCoordinator(client)],
  ['redlock', (client) => new Redlock(client)],
  ['redlock 4', (client) => new Redlock4(client)],
])('creating the adapter for %s', (_name, create) => {
  const later = { [Symbol.for('zkl.internals')]: { release: '99.0' } };

  it.each([
    ['a later client', later, '99.0'],
    ['a wrapper of a later client', { transaction: () => later }, '99.0'],
  ])('refuses %s', (_what, members, release) => {
    const client = { transaction: () => ({}), ...members } as unknown as Client;
    expect(() => create(client)).toThrow(`The client is from @zkl/client-sdk ${release}`);
  });

  it('accepts a wrapper that gets its client later', async () => {
    const holder: { client?: Client } = {};
    const wrapper = { transaction: () => holder.client!.transaction() } as Client;
    create(wrapper);
    await using client = createClient('zkl://127.0.0.1:1');
    holder.client = client;
    expect(drainOf(wrapper)).toBe(drainOf(client));
  });
});
