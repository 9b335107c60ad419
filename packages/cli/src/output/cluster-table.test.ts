import type { ServerStatus } from '@zkl/client-sdk';
import { describe, expect, test } from 'vitest';
import { formatCluster, jsonServer } from './cluster-table.ts';
import type { ServerRow } from './server-row.ts';
import { createStyle } from './style.ts';

const zxid = (12n << 32n) | 1_234_567n;

function row(id: number, role: ServerStatus['role']): ServerRow {
  const status = {
    ...{ serverId: id, role, serving: true, epoch: 12, leaderId: 1, digests: [], writesRefused: '', notServing: '' },
    ...{ lastLoggedZxid: zxid, committedZxid: zxid, appliedZxid: zxid, digestZxid: zxid, digest: '0123456789abcdef' },
    peers: [1, 2, 3].filter((each) => each !== id).map((serverId) => ({ serverId })),
  } as unknown as ServerStatus;
  return { id, address: `127.0.0.1:1700${id}`, pid: 4_194_304, status, absence: undefined };
}

const rows = [
  row(1, 'leading'),
  row(2, 'following'),
  { ...row(3, 'following'), status: undefined, absence: 'stopped' },
];

test.each([undefined, 120, 100, 80, 60, 40])('no line is wider than the terminal: %s columns', (columns) => {
  const text = formatCluster(rows, createStyle(false), columns);
  expect(Math.max(...text.split('\n').map((line) => line.length))).toBeLessThanOrEqual(columns ?? Infinity);
  for (const word of ['id', 'role', 'leading', 'stopped', 'server 1 leads']) expect(text).toContain(word);
});

test('advises starting or restoring the servers only if a majority is down', () => {
  const alone = row(1, 'following');
  const down = [2, 3].map((id) => ({ ...row(id, 'following'), status: undefined }));
  const text = formatCluster([{ ...alone, status: { ...alone.status!, serving: false } }, ...down], createStyle(false));
  expect(text).toMatch(/no leader.*\nstart the servers that are down; .* restore/);
  expect(formatCluster(rows, createStyle(false))).not.toContain('restore');
});

test('says why a server was not asked, and which server reported its status', () => {
  const withheld = { absence: 'CONNECTION_LOSS', isTokenWithheld: true };
  const reported = { ...row(2, 'following'), via: 1, ...withheld };
  const text = formatCluster([rows[0]!, reported, { ...rows[2]!, ...withheld }], createStyle(false));
  expect(text).toMatch(/server 2 cannot be asked from here, so server 1 reported its status: a bearer token/);
  expect(text).toMatch(/server 3 cannot be asked from here: a bearer token .*17003.* --endpoints/);
  expect(formatCluster(rows, createStyle(false))).not.toContain('cannot be asked');
});

describe('servers with data of different histories', () => {
  const of = (id: number, role: ServerStatus['role'], history: string | undefined, clusterId = 'zkl'): ServerRow => {
    const plain = row(id, role);
    return {
      ...plain,
      status: {
        ...plain.status!,
        history,
        clusterId,
        snapshotZxid: 0n,
      },
    };
  };
  const style = createStyle(false);

  test('are never added up: each history has a table and a majority of its own', () => {
    const mixed = [of(1, 'leading', '9f0c'), of(2, 'following', '41aa'), of(3, 'leading', '41aa')];
    const text = formatCluster(mixed, style);
    expect(text).toContain('THESE SERVERS FORM 2 SEPARATE CLUSTERS');
    expect(text).toContain('cluster UUID 41aa, cluster zkl');
    expect(text).toContain('server 3 leads in epoch 12; 2 of 3 servers are serving, quorum is 2');
    expect(text).toContain('server 1 leads in epoch 12; 1 of 3 servers are serving, quorum is 2');
    // Neither are their digests, which would differ.
    expect(text).toContain('the digests of all 2 servers are equal');
    expect(text).not.toContain('all 3');
    expect(jsonServer(mixed[0]!, mixed)).toMatchObject({ history: '9f0c' });
    expect(
      Math.max(
        ...formatCluster(mixed, style, 60)
          .split('\n')
          .map(({ length }) => length),
      ),
    ).toBeLessThanOrEqual(60);
  });

  test('one that names no history belongs to its cluster, unless there are two of that', () => {
    expect(formatCluster([of(1, 'leading', '41aa'), of(2, 'following', undefined)], style)).not.toContain(
      'SEPARATE CLUSTERS',
    );
    expect(formatCluster([of(1, 'leading', undefined), of(2, 'leading', undefined, 'other')], style)).toContain(
      'cluster other, no cluster UUID reported',
    );
    const unclear = [of(1, 'leading', '41aa'), of(2, 'leading', '9f0c'), of(3, 'following', undefined)];
    expect(formatCluster(unclear, style)).toContain('FORM 3 SEPARATE CLUSTERS');
  });
});

test('a terminal of 80 columns shows epoch, digest and lag', () => {
  const [head] = formatCluster(rows, createStyle(false), 80).split('\n');
  expect(head?.split(/ +/)).toEqual(['id', 'address', 'pid', 'role', 'epoch', 'applied', 'digest', 'lag']);
});

test('a server does not lag because it reported before the others', () => {
  const at = (id: number, role: ServerStatus['role'], writes: bigint, more = {}): ServerRow => {
    const plain = row(id, role);
    const zxids = { committedZxid: zxid + writes, appliedZxid: zxid + writes, snapshotZxid: 0n };
    return { ...plain, status: { ...plain.status!, ...zxids, ...more } };
  };
  const peer = (serverId: number, writes: bigint, synced = true) => ({ serverId, synced, durableZxid: zxid + writes });
  const all = [
    at(1, 'leading', 0n, { peers: [peer(2, 0n), peer(3, 0n), peer(4, -7n), peer(5, 0n), peer(6, 0n, false)] }),
    at(2, 'following', 2n),
    at(3, 'following', -1n),
    at(4, 'following', -7n),
    at(5, 'following', 0n, { appliedZxid: zxid - 3n }),
    at(6, 'following', -9n),
  ];
  expect(all.map((each) => jsonServer(each, all)['lag'])).toEqual([0, 0, 0, 7, 3, 11].map((writes) => ({ writes })));
});

test('a server that does not serve says why', () => {
  const { status, ...rest } = row(1, 'looking');
  const silent = { ...rest, status: { ...status!, serving: false, notServing: 'Server 1 has the members 1.' } };
  expect(formatCluster([silent], createStyle(false))).toContain('server 1 is not serving: Server 1 has the members 1.');
});
