/**
 * The recorder. It is built from a release's source, and writes the data that later releases must
 * read.
 */
import { join } from 'node:path';
import { recordLog } from './log.js';
import { recordPeer } from './peer.js';
import { recordState } from './state.js';
import { buildStory } from './story.js';
import { recordWire } from './wire.js';

const [packages = '', name = ''] = process.argv.slice(2);
const folderOf = (packageFolder: string): string => join(packages, packageFolder, 'testdata', 'releases', name);

const story = buildStory();
recordWire(folderOf('wire'));
recordState(folderOf('state-machine'), story);
await recordLog(folderOf('log-store'), story);
await recordPeer(folderOf('server'));
