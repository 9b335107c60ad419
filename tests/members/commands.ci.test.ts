import { expect, test } from 'vitest';
import { temporaryFolder } from '../cli/run-zkl.ts';
import { typeIntoShell } from '../cli/type-into-shell.ts';

test('a shell grows a local cluster, moves its leader and shrinks it, and keeps its session', async () => {
  await using folder = await temporaryFolder();
  const lines = [
    'cluster start --size 1',
    'create /mine x --ephemeral',
    'cluster resize 3',
    'lead 3',
    'members',
    'lead 9',
    'members remove 1 2 3',
    'members remove 2 7',
    'connect 3',
    'cluster resize 1',
    'status',
    'ls /',
  ];
  const answers = await typeIntoShell(['--data-dir', folder.path, '--timeout', '60000'], lines);
  const voter = (id: number) => ({ id, role: 'voter', counts: true, mayBootstrap: false });
  expect(answers.slice(2)).toMatchObject([
    { command: 'cluster resize', added: [2, 3], removed: [], failuresTolerated: 1, members: [1, 2, 3].map(voter) },
    { command: 'lead', leader: 3 },
    { command: 'members' },
    { command: 'lead', error: { code: 'BAD_ARGUMENTS', outcome: 'rejected' } },
    { command: 'members remove', error: { code: 'BAD_ARGUMENTS', outcome: 'rejected' } },
    { command: 'members remove', removed: [2], notMembers: [7] },
    { command: 'connect', pinned: 3 },
    { command: 'cluster resize', added: [], removed: [2, 3], failuresTolerated: 0, members: [voter(1)] },
    { command: 'status', id: 1, role: 'leading', member: 'voter' },
    { path: '/mine' },
    { command: 'ls', children: 1 },
  ]);
}, 180_000);
