/**
 * Plays the scenarios in which one lost disk loses a write. The server's real `BootstrapGuard`
 * decides whether the wiped server may bootstrap. The other servers have no guard.
 */
import { readFileSync } from 'node:fs';
import { formatZxid } from '@zkl/consensus';
import { describe, expect, it } from 'vitest';
import { Story } from '../../../packages/consensus/src/testing/story.ts';
import { EMPTY_HANDSHAKE_HOOKS } from '../../../packages/server/src/peer/connection/empty-handshake-hooks.ts';
import { BootstrapGuard } from '../../../packages/server/src/replica/identity/bootstrap-guard.ts';

const WRITE = '0x100000001';

/** The commands of a scenario, one per line. */
function readScript(name: string): string {
  const text = readFileSync(new URL(`../../../packages/consensus/testdata/${name}.txt`, import.meta.url), 'utf8');
  return text.replace(/^----\n(?:.+\n)*|^#.*\n|^\n/gm, '');
}

function edit(script: string, from: string | RegExp, to: string): string {
  const edited = script.replace(from, to);
  if (edited === script) throw new Error(`the scenario does not contain ${String(from)}`);
  return edited;
}

/** Of two empty servers, the one with the higher id leads. */
function swapServers1And2(script: string): string {
  return script.replace(/\b[12]\b/g, (id) => (id === '1' ? '2' : '1'));
}

function play(script: string, state: string): { story: Story; output: string[] } {
  const commands = script.split('\n');
  const wiped = Number(/^wipe (\d)$/m.exec(script)![1]);
  const restart = commands.indexOf(`start ${wiped}`);
  const story = new Story();
  const output = commands.slice(0, restart).map((command) => story.play(command));
  const members = [...story.cluster.servers.keys()];
  const guard = new BootstrapGuard({
    id: wiped,
    membership: { ids: members },
    logStore: {},
    isForced: state === 'always',
    isExisting: state === 'existing',
  });
  const joinsExisting = (): boolean => guard.knowsOfCluster || guard.waitsFor !== undefined;
  story.cluster.server(wiped).options = { emptyFolderVotes: 'auto', joinsExisting };
  for (const command of commands.slice(restart)) {
    output.push(story.play(command));
    // The handshakes of the wiped server with the peers that it can reach.
    for (const [id, peer] of story.cluster.servers) {
      if (id === wiped || peer.core === undefined || story.cluster.isBlocked(wiped, id)) continue;
      const { lastZxid, currentEpoch } = peer.recovery();
      const { committed, status } = peer.core;
      const found = { id, members, logRecovered: true, empty: lastZxid.epoch === 0, currentEpoch, committed };
      guard.onFound({ ...EMPTY_HANDSHAKE_HOOKS.localInfo(wiped, false), ...found, serving: status.serving }, true);
    }
  }
  return { story, output: output.flatMap((scene) => scene.split('\n')) };
}

function expectNoLoss({ story, output }: ReturnType<typeof play>): void {
  expect(output).toContain('request 2 is refused: noQuorum');
  for (const { disk, core } of story.cluster.servers.values()) {
    expect(formatZxid({ epoch: disk.blocks[0]!.epoch, counter: disk.blocks[0]!.firstCounter })).toBe(WRITE);
    expect([core!.standing, core!.status.serving]).toEqual(['voter', true]);
  }
}

const EMPTY_VOTER = readScript('empty-voter-loses-a-write');

const CASES = [
  {
    name: 'a paused first candidate',
    script: `${readScript('paused-first-candidate-loses-a-write')}rejoin 4\nrun 200`,
  },
  ...Object.entries({
    'an empty voter': EMPTY_VOTER,
    'an empty voter that has restarted': edit(EMPTY_VOTER, 'mend 1 2', 'crash 1\nstart 1\nmend 1 2'),
    'an empty voter, and a leader that is cut off': edit(edit(EMPTY_VOTER, 'crash 3', 'isolate 3'), 'start 3\n', ''),
    'an empty voter, and a leader that is already down': edit(EMPTY_VOTER, /start 2\n[^]*crash 3/, 'crash 3\nstart 2'),
  }).flatMap(([name, script]) => [
    { name: `${name} (the wiped server is the candidate)`, script },
    { name: `${name} (the wiped server follows)`, script: swapServers1And2(script) },
  ]),
];

describe.each(CASES)('$name', ({ script }) => {
  it('with "always", a read misses the committed write', () => {
    const { output } = play(script, 'always');
    expect(output).toContain(`3 commits up to ${WRITE}`);
    expect(output).toContain('2 is leading, serving epoch 2');
    expect(output).toContain('read 2 is answered at 0x0');
  });

  it.each(['auto', 'existing'])('with "%s", the read is refused and all servers get the write', (state) => {
    expectNoLoss(play(script, state));
  });
});

it('with "auto", the write is kept if the wiped server has seen it on a server that was not serving', () => {
  expectNoLoss(play(edit(EMPTY_VOTER, 'wipe 2', 'wipe 2\nrun 200'), 'auto'));
});
