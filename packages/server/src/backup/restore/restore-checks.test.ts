import { chown, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { LogStoreError } from '@zkl/log-store';
import { DEFAULT_LIMITS, OtherLimitsError, SnapshotDamagedError } from '@zkl/state-machine';
import { expect, it, onTestFinished, vi } from 'vitest';
import { resolveOptions } from '../../options/resolve-options.ts';
import { creation, directoryOfTest, TestLog } from '../../testing/test-backups.ts';
import { BackupError } from '../index.ts';
import { ownerWarnings, restoreError, warningsOf } from './restore-checks.ts';
import { oldMembersOf, type Source } from './source-state.ts';

type Findings = Parameters<typeof warningsOf>[2];

const OPTIONS = resolveOptions({ peerSecret: 'a secret that lets servers join' });
const SOURCE = {
  kind: 'dataFolder',
  state: new TestLog(1).stateAt(),
  warnings: [],
  ...oldMembersOf([]),
} as unknown as Source;
const FINDINGS: Findings = { epoch: 2 ** 21 - 1, isEpochKnown: true, isCopy: false, levels: [3, 3], unreached: [] };
const WITH_JOB = new TestLog().add([creation('/job'), creation('/job/runners', 'schedule')]);

it.each<[string, Partial<Source>, Partial<Findings>, string[]]>([
  ['the same members', { memberIds: [1] }, {}, []],
  ['a former member', { memberIds: [7], members: new Map([[7, OPTIONS.ownAddress]]) }, {}, ['--members']],
  ['a former member without an address', { memberIds: [7, 1] }, {}, ['--members', 'checked: 7.']],
  ['a copy', { kind: 'backup', memberIds: [7] }, { isCopy: true }, ['--members']],
  ['a backup', { kind: 'backup' }, {}, ['joined']],
  ['a continuous backup', { kind: 'followFolder' }, {}, ['joined']],
  ['a backup of a cluster that could not grow', { kind: 'backup' }, { levels: [2, 2] }, []],
  ['a higher feature level', {}, { levels: [2, 3] }, ['rose from 2 to 3']],
  ['a silent member', {}, { unreached: ['server 2'] }, ['server 2']],
  ['an unknown epoch', {}, { isEpochKnown: false }, ['--after-epoch']],
  ['a large epoch', {}, { epoch: 2 ** 21 }, ['53 bits']],
  ['a scheduled job', { state: WITH_JOB.stateAt() }, {}, ['zkl schedules']],
])('says what the operator must check after a restore with %s', (_, source, findings, parts) => {
  const warnings = warningsOf({ ...SOURCE, ...source }, OPTIONS, { ...FINDINGS, ...findings });
  expect(warnings).toEqual(parts.map((part): unknown => expect.stringContaining(part)));
});

it('does not warn about servers that joined if the options let none join', () => {
  expect(warningsOf({ ...SOURCE, kind: 'backup' }, resolveOptions({}), FINDINGS)).toEqual([]);
});

it("warns only root about a restore into or below another user's directory", { tags: 'modes' }, async () => {
  const volume = await directoryOfTest(onTestFinished);
  await mkdir(join(volume, 'data'));
  const uid = process.geteuid!() || 4_321;
  await chown(volume, uid, -1);
  const geteuid = vi.spyOn(process, 'geteuid').mockReturnValue(0);
  onTestFinished(() => geteuid.mockRestore());
  expect(await ownerWarnings(join(volume, 'data'))).toEqual([expect.stringContaining(`chown -R ${uid} `)]);
  geteuid.mockReturnValue(uid);
  expect(await ownerWarnings(volume)).toEqual([]);
});

const systemError = (code: string): Error => Object.assign(new Error(code), { code, syscall: 'open' });

it.each<[unknown, string]>([
  [new BackupError('BACKUP_DAMAGED', 'damaged'), 'DAMAGE'],
  [new BackupError('BACKUP_UNUSABLE', 'unusable'), 'CONFIGURATION'],
  [new SnapshotDamagedError('damaged'), 'DAMAGE'],
  [new OtherLimitsError(DEFAULT_LIMITS, { ...DEFAULT_LIMITS, sessionsMax: 1 }), 'CONFIGURATION'],
  [new LogStoreError('DISK_FULL', 'full'), 'DISK'],
  [new LogStoreError('FOLDER_IN_USE', 'in use'), 'DATA_FOLDER_IN_USE'],
  [systemError('EROFS'), 'CONFIGURATION'],
  [systemError('EIO'), 'DISK'],
  [null, 'INTERNAL'],
])('reports %s with the code %s', (cause, code) => {
  expect(restoreError(cause, 'Nothing was restored')).toMatchObject({ code, cause });
});
