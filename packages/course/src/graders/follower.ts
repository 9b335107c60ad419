/** Exercise 4: what a follower stores, acknowledges and commits. */
import { compareZxid, endOf, prevOf, ZXID_ZERO, type Block } from '@zkl/consensus';
import { blocksAfter } from './build-log-blocks.ts';
import { show, zxid } from './notation.ts';
import { LEADER, SceneServer } from './scene-server.ts';
import { randomRuns, scenes, type Scene, type Stage } from './scenes-and-random-runs.ts';

/** The leader's log. The follower begins with its first block. */
const LOG = blocksAfter('0:0', ['1:1', '1:2', '1:3', '1:10', '3:1', '3:2', '3:5']);

export function gradeFollower(seeds: number): Stage[] {
  const power = 'the leader commits because of this ack, and a power cut clears memory';
  const waits = 'the leader waits for an ack of the newest block';
  const copy = 'a second copy is harmless, and new blocks may come after it';
  const gap = 'an ack covers all earlier blocks, and the leader never resends one unasked';
  const reach = 'a server applies what is committed, and can apply only what it has';
  const quorum = 'only the leader knows what a quorum has, and clients wait until it is applied';
  return [
    scenes('it appends blocks in order', [
      stores(['1:2 1:3'], '1:3', 'stays', 'each block directly follows the one before'),
      stores(
        ['1:2', '1:3 1:10', '3:1 3:2 3:5'],
        '3:5',
        'stays',
        'a block may have several writes, and counters restart',
      ),
    ]),
    scenes('it acknowledges what is on disk', [
      acks(['1:2'], '1:2', power),
      acks(['1:2 1:3'], '1:3', waits),
      acks(['1:2 1:3', '1:10 3:1'], '3:1', waits),
    ]),
    scenes('it skips a block that it has', [
      stores(['1:1'], '1:1', 'stays', copy),
      stores(['1:2', '1:1 1:2 1:3'], '1:3', 'stays', copy),
      stores(['1:2 1:3 1:10 3:1', '1:10 3:1 3:2'], '3:2', 'stays', copy),
      acks(['1:1 1:2'], '1:2', waits),
      acks(['1:2', '1:2'], '1:2', 'the first copy may still be in memory only'),
    ]),
    scenes('it leaves at a gap', [
      stores(['1:3'], '1:1', 'leaves', gap),
      stores(['1:2 1:3', '3:1'], '1:3', 'leaves', gap),
      stores(['3:2'], '1:1', 'leaves', gap),
      stores(['1:1 1:3'], '1:1', 'leaves', gap),
      stores(['1:2 1:10'], '1:2', 'leaves', gap),
      stores(['1:3 1:2'], '1:1', 'leaves', 'a server that has left its leader takes nothing more from it'),
    ]),
    scenes('it commits what the leader has committed', [
      commits('1:2 1:3', '1:2', '1:2', quorum),
      commits('1:2 1:3', '1:3', '1:3', quorum),
      commits('1:2 1:3 1:10 3:1', '1:10', '1:10', quorum),
      commits('1:2', '1:3', '1:2', reach),
      commits('1:2 1:3', '3:1', '1:3', reach),
    ]),
    randomRuns(seeds),
  ];
}

/** A message is written as the zxids at which its blocks end. */
function blocksOf(message: string): Block[] {
  return message.split(' ').map((end) => LOG.find((block) => show(endOf(block)) === end)!);
}

function describe(messages: readonly string[]): string {
  const name = (block: Block): string =>
    show(endOf(block)) + (block.count > 1 || block.epoch > 1 ? ` (after ${show(prevOf(block))})` : '');
  const arrivals = messages
    .map(blocksOf)
    .map((blocks) => `${blocks.map(name).join(', ')} ${blocks.length > 1 ? 'arrive' : 'arrives'}`);
  return `the log ends at 1:1, and ${arrivals.join('. Then ')}`;
}

/** The disk finishes no write before the last message has arrived. */
function followerAfter(messages: readonly string[]): SceneServer {
  const follower = new SceneServer({ disk: { lastZxid: zxid('1:1') } });
  follower.follow(3);
  for (const blocks of messages.map(blocksOf))
    follower.receive(LEADER, { kind: 'append', blocks, committed: ZXID_ZERO });
  follower.finishWrites();
  return follower;
}

function stores(messages: readonly string[], last: string, then: 'stays' | 'leaves', why: string): Scene {
  const run = (): string => {
    const { disk, isLooking } = followerAfter(messages);
    return `stores the log up to ${show(disk.lastZxid)}, and ${isLooking ? 'leaves' : 'stays'}`;
  };
  return { given: describe(messages), right: `stores the log up to ${last}, and ${then}`, why, run };
}

function acks(messages: readonly string[], last: string, why: string): Scene {
  const run = (): string => {
    const sent = followerAfter(messages).takeSent('ack');
    const early = sent.find((ack) => compareZxid(ack.zxid, ack.disk.lastZxid) > 0);
    if (early !== undefined) return `acknowledges ${show(early.zxid)} before it is on disk`;
    const newest = sent
      .map((ack) => ack.zxid)
      .sort(compareZxid)
      .at(-1);
    return newest === undefined ? 'acknowledges nothing' : `acknowledges ${show(newest)} when it is on disk`;
  };
  return { given: describe(messages), right: `acknowledges ${last} when it is on disk`, why, run };
}

function commits(message: string, reported: string, committed: string, why: string): Scene {
  const run = (): string => {
    const follower = followerAfter([message]);
    follower.receive(LEADER, { kind: 'ping', barrier: 1, committed: zxid(reported) });
    return follower.isLooking ? 'leaves' : `commits up to ${show(follower.core.committed)}`;
  };
  return {
    given: `${describe([message])}. The leader has committed ${reported}`,
    right: `commits up to ${committed}`,
    why,
    run,
  };
}
