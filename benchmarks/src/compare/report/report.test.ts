import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Cleanup, temporaryDirectory } from '../../../../tests/support/cleanup.ts';
import { planTurns } from '../remaining-rounds.ts';
import { ratioToPeers, spreadOf, type Results, type Round } from '../results.ts';
import { groupsOfRound } from '../rows/all-groups.ts';
import { fullSettings } from '../settings.ts';
import { pageTable, summaryTable, terminalTable } from './tables.ts';
import { writeReport } from './write-report.ts';

const rounds: readonly Round[] = [
  {
    'writes-256': { zkl: { rate: 600, p99: 2 }, etcd: { rate: 100, p99: 4 }, zookeeper: { rate: 50, p99: 1 } },
    'writes-256-tls': { zkl: { rate: 500 } },
    memory: { zkl: { residentMb: 754.4 }, etcd: { residentMb: 1_508.8 } },
  },
  {
    'writes-256': { zkl: { rate: 400, p99: 3 }, etcd: { rate: 40, p99: 6 }, zookeeper: { rate: 100, p99: 9 } },
    'writes-256-tls': { zkl: { rate: 300 } },
  },
  { 'writes-256': { zkl: { rate: 800, p99: 1 }, etcd: { rate: 80, p99: 2 } } },
];

const results: Results = {
  startedAt: '2026-01-02T03:04:05.678Z',
  endedAt: '2026-01-02T04:04:05.678Z',
  command: 'npm run bench -- compare --report',
  machine: { processor: 'p', cores: 2, memoryGb: 4, kernel: 'k', node: 'v20.1.2', loadBefore: 0.1, loadAfter: 2 },
  versions: { etcd: '3.4', zookeeper: '3.8' },
  settings: fullSettings,
  rounds,
  finished: {},
  failures: ['idle, etcd: no port\n{"level":50}'],
};

test('a spread ignores missing figures', () => {
  expect(spreadOf([3, undefined, 1, Number.NaN, 2])).toEqual({ min: 1, median: 2, max: 3, count: 3 });
  expect(spreadOf([4, 1])).toEqual({ min: 1, median: 2.5, max: 4, count: 2 });
  expect(spreadOf([undefined])).toBeUndefined();
});

test('a ratio compares with the better peer of the same round', () => {
  expect(ratioToPeers(results, 'writes-256', 'rate')).toMatchObject({ min: 4, median: 6, max: 10 });
  expect(ratioToPeers(results, 'writes-256', 'p99')).toMatchObject({ min: 0.5, median: 0.5, max: 2 });
});

test('a figure that JSON stored as null has no ratio', () => {
  const stored = JSON.stringify({ ...results, rounds: [{ w: { zkl: { p99: Number.NaN }, etcd: { p99: 1 } } }] });
  expect(ratioToPeers(JSON.parse(stored) as Results, 'w', 'p99')).toBeUndefined();
});

test('the page shows medians, and the terminal also shows secondary metrics', () => {
  expect(pageTable(results).split('\n').slice(2)).toEqual([
    '| **Higher is better** |  |  |  |  |  |',
    '| One client, 256 in flight (writes/s) | 600 | 80 | 75 | 6.00 (4.00 to 10.00), better | 3 |',
    '| 256 in flight, mutual TLS and 1,000 grants (writes/s) | 400 |  |  | 4.00 (3.00 to 5.00), better | 2 |',
    '| **Lower is better** |  |  |  |  |  |',
    '| Memory of a server with 1,000,000 znodes of 256 bytes (MB) | 754 | 1,510 |  | 0.50 | 1 |',
  ]);
  expect(terminalTable(results)).toMatch(
    /^writes-256 p99 +2.0 \(1.0 to 3.0\) +4.0 .* 5.0 .* 0.50 \(0.50 to 2.00\), undecided +3$/m,
  );
});

test('a report replaces only the text between the markers, and embeds its plots', async () => {
  await using cleanup = new Cleanup();
  const directory = await temporaryDirectory(cleanup);
  const page = join(directory, 'page.md');
  await writeFile(page, 'before\n<!-- begin results -->\nstale\n<!-- end results -->\nafter\n');
  await writeReport(results, page, () => undefined);

  const text = await readFile(page, 'utf8');
  expect(text).toMatch(/^before\n<!-- begin results -->\n\| measurement .*\n<!-- end results -->\nafter\n$/s);
  expect(text).not.toContain('stale');
  expect(text).toContain('\n- idle, etcd: no port\n\n');
  const prose = text.split('\n').filter((line) => !line.startsWith('|'));
  expect(prose.filter((line) => line.length > 100)).toEqual([]);
  expect(prose.join(' ')).toContain('Node.js 20.1.2, etcd 3.4 and ZooKeeper 3.8');
  expect(prose.join(' ')).toContain('A range that includes 1 is a tie');
  expect(text.match(/(?<=\]\(page\/)[^)]+/g)).toEqual(['writes.svg', 'memory.svg']);
  expect((await readdir(join(directory, 'page'))).sort()).toEqual(['memory.svg', 'writes.svg']);
  const plot = await readFile(join(directory, 'page', 'writes.svg'), 'utf8');
  // The scale is 474 pixels for 800 writes/s.
  expect(plot.match(/(?<=<rect x.* width=")\d+/g)).toEqual(['356', '47', '44', '237']);

  await writeFile(page, 'no markers\n');
  await expect(writeReport(results, page, () => undefined)).rejects.toThrow('was not changed');
});

test('slow groups run once by default, and in every round if they are chosen', () => {
  const names = (chosen: string[] | undefined, round: number): string[] =>
    groupsOfRound(chosen, round).map(({ name }) => name);
  expect(names(undefined, 0)).toEqual(['memory', 'idle', ...names(undefined, 1)]);
  expect(names(['snapshot', 'idle', 'tail'], 0)).toEqual(['idle', 'writes-1024', 'tail', 'snapshot']);
  expect(names(['snapshot', 'idle', 'tail'], 1)).toEqual(['idle', 'tail', 'snapshot']);
});

/** A run that has just begun, with these times of zkl. ZooKeeper takes 10 ms, and etcd 30. */
function watchesRun(timesMs: readonly number[], earlierMs?: number): Results {
  const peers = { etcd: { p50: 30 }, zookeeper: { p50: 10 } };
  return {
    ...results,
    endedAt: results.startedAt,
    versions: { earlier: 'v1' },
    rounds: timesMs.map((p50) => ({ watches: { zkl: { p50 }, earlier: { p50: earlierMs ?? p50 }, ...peers } })),
    finished: { watches: timesMs.length },
  };
}

test('one outlier makes a tie of six rounds, but not of seven', () => {
  expect(pageTable(watchesRun([8, 8, 8, 8, 9, 12]))).toContain('| 0.80 (0.80 to 1.20), tie | 6 |');
  expect(pageTable(watchesRun([7, 8, 8, 8, 8, 9, 12]))).toContain('| 0.80 (0.80 to 0.90), better | 7 |');
});

test('a wide range that includes 1 is undecided', () => {
  expect(pageTable(watchesRun([9, 70, 150]))).toContain('| 7.00 (0.90 to 15.00), undecided | 3 |');
  expect(pageTable(watchesRun([5, 10, 11]))).toContain('| 1.00 (0.50 to 1.10), undecided | 3 |');
});

test('the summary compares with the earlier commit', () => {
  expect(summaryTable(watchesRun([5, 6, 7], 4))).toMatch(/zkl ÷ v1 .*\n.* 4.0 +1.50 \(1.25 to 1.75\), worse +3$/m);
});

test.each([
  ['an unfinished row', watchesRun([2]), ['zookeeper', 'etcd', 'earlier', 'zkl']],
  ['a clear row', watchesRun([2, 2, 2]), []],
  ['a close row', watchesRun([9, 9, 9, 9]), ['zkl', 'zookeeper']],
  ['a close row that won five rounds', watchesRun([9, 9, 9, 9, 9]), []],
  ['a tie of five rounds', watchesRun([9, 9, 9, 9, 11]), ['zookeeper', 'zkl']],
  ['an undecided row', watchesRun([9, 70, 70, 70, 150]), ['zookeeper', 'zkl']],
  ['a close row after the time limit', { ...watchesRun([9, 9, 9]), endedAt: results.endedAt }, []],
  ['a row that became slightly worse', watchesRun([2.1, 2.1, 2.1], 2), ['earlier', 'zkl']],
])('the next round of %s', (_, run, expected) => {
  const turns = [...planTurns(['watches'], ['zkl', 'earlier', 'etcd', 'zookeeper'], () => run)];
  expect(turns.filter(({ round }) => round <= run.rounds.length).map(({ system }) => system)).toEqual(expected);
});
