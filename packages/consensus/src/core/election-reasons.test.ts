import { expect, it } from 'vitest';
import { Story } from '../testing/story.ts';

const TRANSFER = 'a leadership transfer';
const DROPPED = 'the leader has stepped down or dropped this server';
const LOST = 'the connection to the leader ended';
const SILENT = expect.stringMatching(/^the leader is silent/) as string;

/** Why each of three servers first stops serving after the commands. Server 3 is the leader. */
function reasonsAfter(commands: string): (string | undefined)[] {
  const story = new Story();
  story.play('cluster 3\nrun 20\npropose 3\nsettle');
  const reasons: (string | undefined)[] = [undefined, undefined, undefined];
  for (const { id, core } of story.cluster.servers.values()) {
    const takeReady = core!.takeReady.bind(core);
    core!.takeReady = () => {
      const ready = takeReady();
      if (ready.status?.serving === false) reasons[id - 1] ??= core!.lookingBecause;
      return ready;
    };
  }
  expect(story.play(`${commands}\nrun 120`)).not.toContain('fault');
  return reasons;
}

it.each([
  ['a transfer', 'transfer 3 1', [TRANSFER, TRANSFER, TRANSFER]],
  ['the removal of the leader', 'change 3 to 1 2', [TRANSFER, TRANSFER, TRANSFER]],
  ['a graceful stop', 'retire 3', ['the leader stops', 'the leader stops', 'stopping']],
  ['a crash', 'crash 3', [LOST, LOST, undefined]],
  ['lost connections', 'isolate 3', [LOST, LOST, 'the quorum is silent']],
  ['a frozen leader', 'pause 3', [SILENT, SILENT, undefined]],
  ['a lost quorum', 'crash 1\ncrash 2', [undefined, undefined, 'the quorum is silent']],
  ['a leader that receives nothing', 'hold 1 3\nhold 2 3', [DROPPED, DROPPED, 'the quorum is silent']],
  ['a failed disk', 'slow 3\npropose 3', [DROPPED, DROPPED, 'this server cannot write its log']],
])('each server knows why it stopped serving after %s', (_cause, commands, reasons) => {
  expect(reasonsAfter(commands)).toEqual(reasons);
});
