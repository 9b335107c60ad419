/** The headline above the cluster: its current state, and an explanation. */
import { leadersOf, quorumOf, reachesQuorum, votersOf, type Frame } from '../run/recorded-frame.ts';
import type { Player } from '../run/player.ts';
import type { Breach } from '../run/run.ts';
import type { ServerView } from '../run/server-view.ts';
import { isStalled } from '../run/detect-stall.ts';
import { commonLength, type Writes } from '../run/linked-log-blocks.ts';
import { BREACHES } from './breach-descriptions.ts';
import { MISTAKES } from './bug-descriptions.ts';
import { capitalise, nameWrites } from '../run/phrases.ts';

export interface Headline {
  readonly title: string;
  readonly text: string;
  readonly isAlarm?: boolean;
}

const NUMBERS = ['two', 'three', 'four', 'five', 'six', 'seven', 'eight', 'nine'];

export function headlineOf(player: Player): Headline {
  const { frame, run, isAtEnd } = player;
  if (isAtEnd && run.breach?.rule === 'assertion' && frame.lost.length > 0) return describeRefusal(frame);
  if (isAtEnd && run.breach !== undefined) return describeBreach(run.breach, run.record.writes, frame);
  if (frame.lost.length > 0) {
    const text =
      'The clients were told that it was committed, but the new leader does not have it. That is the cost of the bug.';
    return { title: `They forgot ${nameWrites(frame.lost)}.`, text, isAlarm: true };
  }
  if (isAtEnd) return { title: 'The run is over. Nothing is lost.', text: describeEnd(player) };
  const [leader, former] = leadersOf(frame);
  if (leader === undefined) return describeVacancy(frame);
  if (former !== undefined) {
    return {
      title: 'Two servers believe they are the leader.',
      text: `Server ${former.id} missed the election of server ${leader.id}, which started epoch ${leader.epoch}. It cannot get a majority for a new write.`,
    };
  }
  if (leader.state === 'frozen') {
    return {
      title: 'The leader is frozen.',
      text: 'The others cannot tell a slow leader from a dead one. They wait until their timeout, the thin arc, runs out.',
    };
  }
  if (reachesQuorum(frame, leader)) return describeWork(player, leader);
  return {
    title: `Leader ${leader.id} cannot reach a majority.`,
    text: `A majority is ${majority(frame)}. It will soon notice that too few servers respond, and step down.`,
  };
}

/** For an exercise whose servers lack a rule. The usual headlines would describe that rule. */
export function stallHeadlineOf(player: Player): Headline {
  const { frame, run, at } = player;
  if (isStalled(run, at)) {
    const text = 'A majority is running and connected, but commits nothing. That is the cost of the missing rule.';
    return { title: 'They are stuck.', text, isAlarm: true };
  }
  if (player.isAtEnd) return headlineOf(player);
  if (!frame.servers.some((view) => reachesQuorum(frame, view))) return describeVacancy(frame);
  return {
    title: 'They lack a rule. Make them stop committing.',
    text: `Keep ${majority(frame)} running and connected. Then let the clock run: correct servers would soon recover.`,
  };
}

function describeWork({ frame, run, at }: Player, { id, epoch }: ServerView): Headline {
  const isCalm = run.setup.mode === 'calm';
  const mistake = MISTAKES.find(({ bugs }) => bugs === frame.bugs);
  // In an exercise the bug is enabled from the start, and a hint would give the solution away.
  const hint = run.setup.bugs === '' ? (mistake?.hint ?? '') : 'Make them lose a committed write.';
  if (mistake !== undefined && isCalm)
    return { title: 'Now they have a bug. Exploit it.', text: `${mistake.title}. ${hint}` };
  if (epoch > 1) {
    return {
      title: `Server ${id} took over. Nothing is lost.`,
      text: `${describeCommitted(frame)} The new colour is epoch ${epoch}: this leader’s term of office.`,
    };
  }
  const rule = `copies each write (A, B, C …) to the others. Once ${majority(frame)} have it on disk, the write is committed: it must never be lost.`;
  if (!isCalm || run.setup.actions.some((action) => action.at <= at))
    return { title: `Server ${id} is the leader. Nothing is lost.`, text: `It ${rule}` };
  const count = NUMBERS[frame.servers.length - 2];
  return {
    title: `Try to make ${count === undefined ? 'this server' : `these ${count} servers`} forget.`,
    text: `They keep one log. Server ${id} is the leader: it ${rule}`,
  };
}

function describeVacancy(frame: Frame): Headline {
  const able = frame.servers.filter((view) => reachesQuorum(frame, view));
  if (able.length === 0) {
    return {
      title: 'No majority is left. Writes must wait.',
      text: `It takes ${majority(frame)} to know what was committed. A minority does not guess, and the disks keep their data.`,
    };
  }
  const elected = able.find(({ role }) => role === 'leading');
  if (elected !== undefined) {
    return {
      title: `Server ${elected.id} is elected.`,
      text: 'Before it accepts new writes, it makes sure that a majority has the same log as it does.',
    };
  }
  if (able.every(({ serving }) => serving))
    return { title: 'The leader is gone.', text: 'The others have not noticed yet.' };
  return { title: 'There is no leader. They vote.', text: describeElection(frame) };
}

function describeElection({ bugs }: Frame): string {
  if (bugs.includes('elect-by-id')) return 'The highest id wins, no matter which writes it missed.';
  if (bugs.includes('stand-without-quorum')) return 'A server stands even if no majority could vote for it.';
  return 'A server stands while a majority could vote for it. The most up-to-date log wins, and then the highest id.';
}

function describeRefusal({ servers, lost }: Frame): Headline {
  const newest = lost.at(-1)!;
  const leader = servers.find(({ role, last }) => role === 'leading' && commonLength(last, newest) < newest.place);
  return {
    title: `Stop! ${leader === undefined ? 'Their leader' : `Leader ${leader.id}`} forgot ${nameWrites(lost)}.`,
    text: 'The cluster is broken. A follower still has the committed writes, and the leader orders it to drop them. It refuses, and exits with an error.',
    isAlarm: true,
  };
}

/** The checker's own sentence, with letters in place of zxids, and what it means. */
function describeBreach({ rule, message }: Breach, writes: Writes, frame: Frame): Headline {
  const text = message
    .replace(/0x([\da-f]+)([\da-f]{8})/g, (zxid, epoch: string, counter: string) => {
      return writes.at({ epoch: parseInt(epoch, 16), counter: parseInt(counter, 16) })?.label ?? zxid;
    })
    .replace(/commits (\w+), which is durable at \[(.*)\] only/, (_, label: string, ids: string) => {
      const disks = ids === '' ? 'no disk' : `the disk of ${ids.replaceAll(' ', ' and of ')} only`;
      return `commits ${label}, which is on ${disks}. That is not a majority`;
    })
    .replace(
      /^asked to cut the log at (\w+).*\((\w+)\)$/,
      'the leader orders a follower to drop everything after $1, although everything up to $2 was committed',
    )
    .replace(/\b0x0\b/g, 'the start of the log');
  const [title, meaning] = BREACHES[rule] ?? ['This must never happen.', ''];
  const stall =
    leadersOf(frame).length === 0 ? 'They have no leader.' : 'Not all of them have stored the leader’s writes.';
  // The checker's sentence about liveness is a dump of every server's state.
  const finding = rule === 'liveness' ? stall : `${capitalise(text)}.`;
  const source = rule === 'assertion' || rule === 'error' ? '' : ` The broken rule is “${rule}”.`;
  return { title: `Stop! ${title}`, text: `${finding} ${meaning}`.trim() + source, isAlarm: true };
}

/** Why a run has ended without a loss. */
function describeEnd({ frame, run, isChecked }: Player): string {
  const { mode, rulesUntil } = run.setup;
  const luck = 'but that takes a fault at just the wrong moment, and this run had none.';
  if (!isChecked && rulesUntil > 0) return `They were lucky. The broken rule made a loss possible, ${luck}`;
  if (frame.bugs !== '') return `They were lucky. The bug can do damage, ${luck}`;
  const cause = mode === 'storm' ? 'All of its random faults have happened.' : 'It has reached the lab’s time limit.';
  return `${cause} ${describeCommitted(frame)}`;
}

function describeCommitted({ committed }: Frame): string {
  return committed.length === 0 ? 'Nothing has been committed yet.' : 'Every committed write is still there.';
}

function majority(frame: Frame): string {
  return `${quorumOf(frame)} of ${votersOf(frame).length}`;
}
