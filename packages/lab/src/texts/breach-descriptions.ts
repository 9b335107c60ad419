/**
 * For each rule that can stop a run: a headline, and what the violation means. The latter follows
 * the checker's own sentence, and is empty if that says enough.
 */
export const BREACHES: Readonly<Record<string, readonly [title: string, meaning: string]>> = {
  'durable-on-quorum': ['That was committed too early.', ''],
  'committed-never-truncated': ['A committed write is being dropped.', ''],
  'committed-is-never-truncated': ['A committed write is being dropped.', 'A snapshot holds only committed writes.'],
  'leader-completeness': ['This leader lacks a committed write.', 'That write was acknowledged to a client.'],
  'one-leader-per-epoch': ['One epoch has two leaders.', 'Their writes can have the same zxid.'],
  'prefix-consistency': ['Two servers have different logs.', 'Their clients see different data.'],
  'primary-order': ['A write is out of order.', 'Every server must apply all writes, in the leader’s order.'],
  integrity: ['A write came from nowhere.', 'Only a leader may add writes.'],
  'linearizable-reads': ['A read returned stale data.', 'It missed a write that was already committed.'],
  reads: ['A read got two responses.', 'Its client expects one.'],
  'durable-never-shrinks': ['A disk has lost a committed write.', 'The majority had counted on that copy.'],
  'log-without-gaps': ['A log has a gap.', 'The writes in between are not on this disk.'],
  'one-apply-path': ['A log has a gap.', 'The server cannot tell which write to apply next.'],
  'epoch-after-history': [
    'A server claims writes that it lacks.',
    'Its epoch could win an election for a shorter log.',
  ],
  'epochs-only-grow': ['A server went back to an older epoch.', 'It could follow a leader that was replaced.'],
  'standing-is-kept': ['A server that lost its disk is the leader.', 'It must get the log back before it may lead.'],
  'member-lists': ['The voters are in doubt.', 'Two majorities with no server in common could both commit.'],
  'change-outcomes': ['A change of the members was misreported.', 'The operator got a false result.'],
  'equal-logs': ['The logs are not equal.', 'Without faults, all servers must end with the same writes.'],
  liveness: ['All faults are fixed, but the servers do not agree.', 'They had enough time to recover.'],
  assertion: ['A server refuses to continue.', 'It exits with an error, because going on could damage the data.'],
  error: ['The code threw an error.', 'That is a bug in the code itself, and no broken rule.'],
};
