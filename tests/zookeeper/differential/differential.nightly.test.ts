// Sends the same requests to a real ZooKeeper 3.8.0 and to zkl, and compares errors, bodies, stats
// and events.
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { sample } from '@zkl/dev-tools/sample';
import { seedRange } from '@zkl/dev-tools/seeds';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { NEVER_MS } from '../../support/until.ts';
import { sendWord, startZklServer } from '../harness.ts';
import { hasZooKeeper, startZooKeeper } from '../real-zookeeper.ts';
import { DIFFERENCES } from './differences.ts';
import { randomScript } from './random-script.ts';
import { DATA_SCRIPTS } from './scripts.ts';
import { transcribe, type Line, type Script, type Server } from './transcript.ts';
import { WATCH_SCRIPTS } from './watch-scripts.ts';

const SEEDS = seedRange(sample(2));
const read = (file: string): Promise<string> => readFile(new URL(`../../../${file}`, import.meta.url), 'utf8');

it('the docs have a row for each known difference from ZooKeeper, and each has a test', async () => {
  const section = /^## What differs\n(.*?)^## /ms.exec(await read('docs/from-zookeeper.md'))![1]!;
  const rows = [...section.matchAll(/^\| (.*?) \|/gm)].slice(2);
  expect(rows).toHaveLength(Object.keys(DIFFERENCES).length);
  for (const difference of Object.values(DIFFERENCES)) {
    if ('test' in difference) expect(await read(difference.test[0])).toContain(difference.test[1]);
  }
});

function compareServers(): void {
  const cleanup = new Cleanup();
  let servers: Server[];
  let scripts = 0;
  beforeAll(async () => {
    // Keep empty containers, because the two servers would delete them at different times.
    const zookeeper = await startZooKeeper(cleanup, { config: { 'znode.container.checkIntervalMs': NEVER_MS } });
    const zkl = await startZklServer(cleanup, { timing: { emptyContainerMs: NEVER_MS } });
    servers = [{ address: zookeeper.connectString, closesLate: true }, { address: zkl.address }];
  });
  afterAll(() => cleanup[Symbol.asyncDispose]());

  function runOnBoth(script: Script): Promise<Line[][]> {
    const top = `/script-${++scripts}`;
    return Promise.all(servers.map((server) => transcribe(server, top, script)));
  }

  const random = SEEDS.map((seed): [string, Script] => [`random requests, seed ${seed}`, randomScript(seed, 250)]);
  it.each([...Object.entries({ ...DATA_SCRIPTS, ...WATCH_SCRIPTS }), ...random])(
    'ZooKeeper and zkl give the same results: %s',
    async (_, script) => {
      const [zookeeper, zkl] = await runOnBoth(script);
      expect(zkl).toEqual(zookeeper);
    },
  );

  it.each(['ruok', 'isro', 'srvr', 'stat', 'mntr', 'conf', 'envi'])(
    'ZooKeeper and zkl print the same lines for the four-letter word %s',
    async (word) => {
      const [zookeeper, zkl] = await Promise.all(
        servers.map(async ({ address }) => {
          const text = await sendWord(cleanup, address, word);
          return text.replace(/3\.8\.0-.*?, built on/, 'built on').replaceAll(/0x\w+|\d[\d.]*/g, 'N');
        }),
      );
      expect(zkl).not.toBe('');
      expect(zookeeper!.split('\n')).toEqual(expect.arrayContaining(zkl!.split('\n')));
      if (word === 'srvr') expect(zkl).toBe(zookeeper);
    },
  );

  const shown = Object.entries(DIFFERENCES).flatMap(([name, one]) => ('script' in one ? [[name, one] as const] : []));
  it.each(shown)('ZooKeeper and zkl differ as documented: %s', async (_, { script, ...expected }) => {
    const [zookeeper, zkl] = (await runOnBoth(script)).map((lines) =>
      lines
        .slice(-expected.zkl.length)
        .map(({ outcome }) => outcome.replaceAll(/\{created:.*?\}/g, 'stat').replaceAll(/ at z\d+/g, '')),
    );
    expect({ zookeeper, zkl }).toEqual(expected);
  });
}

// The expectations hold for ZooKeeper 3.8.0 only. If the distribution ships another version, as
// Ubuntu does, the comparison is omitted rather than skipped, because a skipped test fails CI.
if (!hasZooKeeper || existsSync('/usr/share/java/zookeeper-3.8.0.jar')) {
  describe.skipIf(!hasZooKeeper)('ZooKeeper and zkl', compareServers);
}
