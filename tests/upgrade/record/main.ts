/**
 * The recorder. It is built from a release's source, and writes the data that later releases must
 * read.
 */
import { join, relative } from 'node:path';
import { writeAtLaterLevels } from './later-levels.ts';
import { writeAtLevel0 } from './level-0.ts';
import { recordLog } from './log.ts';
import { recordPeer } from './peer.ts';
import { recordingOf, removeIfUnchanged } from './recordings.ts';
import { recordState } from './state.ts';
import { Story } from './story.ts';
import { recordWire } from './wire.ts';

const [packages = '', name = ''] = process.argv.slice(2);

async function record(packageFolder: string, write: (directory: string) => void | Promise<void>): Promise<void> {
  const releases = join(packages, packageFolder, 'testdata', 'releases');
  await write(join(releases, name));
  removeIfUnchanged(releases, name);
  process.stdout.write(`${packageFolder}: the recording of ${name} is ${relative('.', recordingOf(releases, name))}\n`);
}

const story = new Story();
writeAtLevel0(story);
writeAtLaterLevels(story);
await record('wire', recordWire);
await record('state-machine', (directory) => recordState(directory, story));
await record('log-store', (directory) => recordLog(directory, story));
await record('server', recordPeer);
