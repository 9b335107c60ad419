/**
 * Plays the scenario in which a paused first candidate loses a write. The server's real
 * `BootstrapGuard` decides whether server 1 may bootstrap after it has lost its disk.
 */
import { readFileSync } from 'node:fs';
import { formatZxid } from '@zkl/consensus';
import { expect, it } from 'vitest';
import { Story } from '../../packages/consensus/src/testing/story.js';
import { EMPTY_HANDSHAKE_HOOKS } from '../../packages/server/src/peer/connection/empty-handshake-hooks.js';
import { BootstrapGuard } from '../../packages/server/src/replica/identity/bootstrap-guard.js';

const SCENARIO = new URL('../../packages/consensus/testdata/paused-first-candidate-loses-a-write.txt', import.meta.url);
const MEMBERS = [1, 2, 3, 4, 5];
const WRITE = '0x100000001';

function play(state: string): { story: Story; output: string[] } {
  const commands = readFileSync(SCENARIO, 'utf8')
    .split('\n\n')
    .flatMap((scene) => scene.split('\n----')[0]!.split('\n'));
  const guard = new BootstrapGuard({
    id: 1,
    membership: { ids: MEMBERS },
    logStore: {},
    isForced: false,
    isExisting: state === 'existing',
    isUnanimous: state === 'unanimous',
  });
  const story = new Story();
  const restart = commands.indexOf('start 1');
  const output = commands.slice(0, restart).map((command) => story.play(command));
  const joinsExisting = (): boolean => guard.knowsOfCluster || guard.waitsFor !== undefined;
  story.cluster.server(1).options = { emptyFolderVotes: 'auto', joinsExisting };
  for (const command of commands.slice(restart)) {
    output.push(story.play(command));
    // The handshakes of server 1 with the peers that it can reach.
    for (const id of MEMBERS.filter((peer) => peer !== 1 && !story.cluster.isBlocked(1, peer))) {
      const { lastZxid, currentEpoch, committed } = story.cluster.server(id).recovery();
      const found = { id, members: MEMBERS, logRecovered: true, empty: lastZxid.epoch === 0, currentEpoch, committed };
      guard.onFound({ ...EMPTY_HANDSHAKE_HOOKS.localInfo(1, false), ...found }, true);
    }
  }
  return { story, output: output.flatMap((scene) => scene.split('\n')) };
}

it('with "auto", a read misses the committed write', () => {
  const { output } = play('auto');
  expect(output).toContain(`4 commits up to ${WRITE}`);
  expect(output).toContain('read 2 is answered at 0x0');
});

it.each(['unanimous', 'existing'])('with "%s", the read is refused and all servers get the write', (state) => {
  const { story, output } = play(state);
  expect(output).toContain('request 2 is refused: noQuorum');
  story.play('rejoin 4\nrun 200');
  for (const { disk, core } of story.cluster.servers.values()) {
    expect(formatZxid({ epoch: disk.blocks[0]!.epoch, counter: disk.blocks[0]!.firstCounter })).toBe(WRITE);
    expect([core!.standing, core!.status.serving]).toEqual(['voter', true]);
  }
});
