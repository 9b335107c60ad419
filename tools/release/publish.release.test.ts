import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { publishMissing } from './publish.ts';

interface Refusal {
  readonly status: number;
  readonly error: string;
}

/** A registry on loopback that stores the last upload of each package. */
async function startRegistry(documents: Map<string, string>, refused: ReadonlyMap<string, Refusal>): Promise<string> {
  const server = createServer((request, response) => {
    const name = decodeURIComponent(request.url!.slice(1));
    void text(request).then((body) => {
      const refusal = request.method === 'PUT' && refused.get(name);
      if (refusal) return response.writeHead(refusal.status).end(JSON.stringify({ error: refusal.error }));
      if (request.method === 'PUT') documents.set(name, body);
      return response.writeHead(documents.has(name) ? 200 : 404).end(documents.get(name) ?? '{}');
    });
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return `//127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

async function setUp() {
  const root = mkdtempSync(join(tmpdir(), 'zkl-publish-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const create = (name: string, fields: object = {}): string => {
    const directory = mkdtempSync(join(root, 'package-'));
    writeFileSync(join(directory, 'package.json'), JSON.stringify({ name, version: '1.0.0', ...fields }));
    return directory;
  };
  const [documents, refused] = [new Map<string, string>(), new Map<string, Refusal>()];
  const address = await startRegistry(documents, refused);
  const options = [
    `--registry=http:${address}`,
    `--@zkl:registry=http:${address}`,
    `--${address}:_authToken=none`,
    '--noproxy=127.0.0.1',
    `--cache=${root}/cache`,
  ];
  const publish = async (...directories: string[]) => [...(await publishMissing(directories, options, 'pipe'))];
  return { create, documents, refused, options, publish };
}

it('publishes dependencies first, resumes after a failure, and does without an unscoped name', async () => {
  const { create, documents, refused, options, publish } = await setUp();
  for (const name of ['@zkl/server', 'zkl-server']) refused.set(name, { status: 403, error: 'Forbidden' });
  const release = [
    create('@zkl/cli', { peerDependencies: { '@zkl/server': '1.0.0' } }),
    create('@zkl/server', { dependencies: { '@zkl/wire': '1.0.0' } }),
    create('@zkl/wire'),
    create('zkl-server'),
    create('zkl'),
  ];

  await expect(publish(...release)).rejects.toThrow('stopped at @zkl/server@1.0.0');
  expect([...documents.keys()]).toEqual(['@zkl/wire']);

  refused.delete('@zkl/server');
  expect(await publish(...release)).toEqual([
    ['@zkl/wire', 'exists'],
    ['@zkl/server', 'published'],
    ['@zkl/cli', 'published'],
    ['zkl-server', 'failed'],
    ['zkl', 'published'],
  ]);
  expect([...documents.keys()]).toEqual(['@zkl/wire', '@zkl/server', '@zkl/cli', 'zkl']);

  expect(await publish(create('@zkl/wire', { version: '1.1.0' }))).toEqual([['@zkl/wire', 'published']]);

  // A package with only a prerelease has no dist-tag `latest`.
  options.push('--tag=next');
  const prerelease = create('@zkl/testing', { version: '1.1.0-rc.1' });
  await publish(prerelease);
  expect(await publish(prerelease)).toEqual([['@zkl/testing', 'exists']]);
}, 180_000);

it('continues after versions that the registry has accepted, but does not show', async () => {
  const { create, documents, refused, options } = await setUp();
  refused.set('@zkl/wire', { status: 409, error: 'Cannot publish over previously staged version "1.0.0".' });
  refused.set('@zkl/server', {
    status: 403,
    error: 'You cannot publish over the previously published versions: 1.0.0.',
  });
  const release = [create('@zkl/wire'), create('@zkl/server'), create('@zkl/cli')];

  // As in a real release, npm's output is shown.
  const outcomes = await publishMissing(release, [...options, '--loglevel=error'], 'inherit');

  expect([...outcomes.values()]).toEqual(['hidden', 'hidden', 'published']);
  expect([...documents.keys()]).toEqual(['@zkl/cli']);
}, 180_000);

it.for([
  { status: 400, error: 'Cannot publish over previously published version "1.0.0".' },
  { status: 409, error: 'Failed to save packument.' },
])('stops at a version that will not appear: $error', { timeout: 180_000 }, async (refusal) => {
  const { create, refused, publish } = await setUp();
  refused.set('@zkl/wire', refusal);

  await expect(publish(create('@zkl/wire'))).rejects.toThrow('stopped at @zkl/wire@1.0.0');
});
