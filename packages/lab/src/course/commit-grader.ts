/** Exercise 2: a leader must commit neither too early nor too late. */
import { compareZxid, ZXID_ZERO, type Message } from '@zkl/consensus';
import { Story } from '@zkl/consensus/testing';
import { parseMoment } from '../run/moment.js';
import { Run } from '../run/run.js';
import { storms, type Stage, type Trial } from './trial.js';

export function gradeCommit(seeds: number): Stage[] {
  return [
    { claim: 'five healthy servers commit writes', trials: [goesOn('#seed=4')] },
    {
      claim: 'three of five are enough',
      trials: [goesOn('#seed=4&do=2100:kill.1,2100:kill.2'), goesOn('#seed=4&do=2100:freeze.1,2100:freeze.2')],
    },
    { claim: 'a follower that is not synced does not count', trials: [ignores('voter', 'is not synced')] },
    { claim: 'a recovering member does not count', trials: [ignores('fresh', 'is recovering (learner.recovering)')] },
    { claim: `all invariants hold in ${seeds} runs with faults`, trials: storms(seeds) },
  ];
}

/**
 * Checks that commits continue during a fault. Random runs require progress only after all faults
 * are repaired, so they would pass a leader that waits for every follower.
 */
function goesOn(link: string): Trial {
  const [from, to] = [2_400, 3_400];
  return () => {
    const { breach, record, end } = new Run(parseMoment(link)).advance(to);
    if (breach !== undefined) return { ...breach, link: `${link}&at=${end}` };
    if (record.frameAt(to).committed.length > record.frameAt(from).committed.length) return undefined;
    return {
      rule: 'liveness',
      message: 'a majority is running and has new writes on disk, but none is committed',
      link: `${link}&at=${to}`,
    };
  };
}

/**
 * Checks that an unsynced or recovering follower is not counted. Counting one loses a write so
 * rarely that 1,000 random runs may miss it.
 */
function ignores(standing: 'voter' | 'fresh', what: string): Trial {
  return () => {
    const story = new Story();
    story.play(['cluster 3', 'settle', 'hold 3 2', 'crash 1', 'propose 3', 'settle'].join('\n'));
    const leader = story.cluster.server(3);
    const [attempt, epoch, zxid] = [1, 1, leader.core!.last];
    const known = standing === 'fresh' ? 0 : epoch;
    const messages: Message[] = [
      { kind: 'followerInfo', attempt, acceptedEpoch: known, standing },
      { kind: 'ackEpoch', attempt, epoch, counts: false, currentEpoch: known, lastZxid: ZXID_ZERO, standing },
      { kind: 'ack', attempt, zxid },
    ];
    if (standing === 'fresh') messages.push({ kind: 'ackNewLeader', attempt, epoch, zxid });
    for (const message of messages) leader.input({ kind: 'message', from: 1, message });
    if (compareZxid(leader.core!.committed, zxid) < 0) return undefined;
    return {
      rule: 'quorum',
      message: `of three servers, only the leader and one that ${what} have a write. Your code commits it`,
    };
  };
}
