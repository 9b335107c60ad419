import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { recordingOf, removeIfUnchanged } from './recordings.ts';

it.each([
  ['the same files', '0.9', { log: 'new', state: '' }],
  ['a changed file', '0.10', { log: 'New', state: '' }],
  ['one file more', '0.10', { log: 'new', state: '', marker: '' }],
  ['one file less', '0.10', { log: 'new' }],
  ['the files of an older release', '0.10', { log: 'old' }],
])('a recording of 0.10 with %s is found under %s', async (_, expected, recorded) => {
  await using cleanup = new Cleanup();
  const releases = await temporaryDirectory(cleanup);
  const recordings = { '0.1': { log: 'old' }, '0.9': { log: 'new', state: '' }, '0.10': recorded };
  for (const [name, files] of Object.entries(recordings)) {
    mkdirSync(join(releases, name, 'data'), { recursive: true });
    for (const [file, text] of Object.entries(files)) writeFileSync(join(releases, name, 'data', file), text);
    removeIfUnchanged(releases, name);
  }
  expect(recordingOf(releases, '0.10')).toBe(join(releases, expected));
  expect(recordingOf(releases, '0.8')).toBe(join(releases, '0.1'));
});
