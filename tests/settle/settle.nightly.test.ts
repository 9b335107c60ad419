/** The backup's rows, and the checks that the tables are complete. The others run at a release. */
import { EventEmitter } from 'node:events';
import * as sdk from '@zkl/client-sdk';
import * as sdkBackup from '@zkl/client-sdk/backup';
import * as inspect from '@zkl/client-sdk/inspect';
import * as nest from '@zkl/nestjs';
import * as cron from '@zkl/node-cron';
import * as redlock from '@zkl/redlock';
import * as redlock4 from '@zkl/redlock/v4';
import * as serverBackup from '@zkl/server/backup';
import { startTestCluster } from '@zkl/testing';
import { expect, it } from 'vitest';
import { commandTable } from '../../packages/cli/src/commands/command-table.ts';
import { CALLS } from './calls.ts';
import { COMMANDS, LOCAL_COMMANDS } from './commands.ts';
import { NEST_CALLS } from './nest-calls.ts';
import { testSettling } from './stage.ts';

const ofBackup = (table: object): string[] => Object.keys(table).filter((name) => name.startsWith('backup'));
testSettling(ofBackup(CALLS), ofBackup(COMMANDS));

/** The functions that need no row, by owner. */
const WITHOUT_ROW: readonly (readonly [owner: string, names: string])[] = [
  // These send nothing that a caller could wait for.
  ['sdk', 'createClient jsonCodec checkJobDefinition previewSchedule'],
  ['client', 'node transaction states onState onHistory'],
  ['transaction', 'when otherwise check checkAbsent create set delete deleteRecursive advanceSequence get exists'],
  ['TokenGuard', 'admit'],
  ['backup', 'makePrivateDirectory'],
  ['backup', 'renameFile readBackupHead isFollowFolder loadBackup replayChanges parseUntil isAfter verifyBackup'],
  ['inspect', 'findPathProblem findDeadlocks escapeControls compareDigests'],
  ['inspect', 'missingClientsNotes clockNotes servingNotes securityNotes'],
  ['nest', 'InjectClient currentLock'],
  // The row of another name makes the same call.
  ['client', 'release'],
  ['Redlock', 'release'],
  ['Redlock4', 'acquire acquireWithOptions unlock release'],
];

const COMMANDS_WITHOUT_ROW = [
  // These reach no server.
  ...['pwd', 'jobs', 'stop', 'help', 'version', 'completion', 'exit', 'quit', 'auth token', 'kubernetes secrets'],
  ...['cert ca', 'cert server', 'cert client', 'cert cluster', 'cert show', 'schedules preview'],
  // The shell's name for `cluster kill`.
  'kill',
  // These take their addresses from their pod. The tests of the pods run them.
  ...['kubernetes pre-stop', 'kubernetes startup-probe'],
];

const isClass = (value: unknown): boolean => /^class\b/.test(String(value));

function methodsOf(object: object): string[] {
  if (object === Object.prototype || object === EventEmitter.prototype) return [];
  const own = Object.entries(Object.getOwnPropertyDescriptors(object))
    .filter(([name, { value }]) => name !== 'constructor' && typeof value === 'function')
    .map(([name]) => name);
  return [...own, ...methodsOf(Object.getPrototypeOf(object) as object)];
}

// Sessions, watches, mirrors and live values have internal methods: the compiler checks their rows.
it('every public call has a row in calls.ts or nest-calls.ts', async () => {
  await using cluster = await startTestCluster({ servers: 1 });
  const client = cluster.client();
  const entries = {
    sdk,
    backup: { ...sdkBackup, ...serverBackup },
    inspect,
    nest,
    cron,
    redlock: { Redlock: redlock.Redlock, Redlock4: redlock4.Redlock },
  };
  const { cluster: clusterApi, register } = client;
  const instances = { client, cluster: clusterApi, register, transaction: client.transaction() };
  const names = Object.entries(instances).flatMap(([owner, object]) =>
    methodsOf(object).map((name) => `${owner}.${name}`),
  );
  for (const [entry, exports] of Object.entries(entries)) {
    for (const [name, value] of Object.entries(exports) as [string, { prototype: object }][]) {
      if (typeof value !== 'function' || name.endsWith('Error')) continue;
      const methods = isClass(value) ? methodsOf((value as { prototype: object }).prototype) : undefined;
      names.push(...(methods?.map((method) => `${name}.${method}`) ?? [`${entry}.${name}`]));
    }
  }
  const exempt = WITHOUT_ROW.flatMap(([owner, list]) => list.split(' ').map((name) => `${owner}.${name}`));
  expect(names.filter((name) => !(name in CALLS || name in NEST_CALLS || exempt.includes(name)))).toEqual([]);
  expect(exempt.filter((name) => !names.includes(name))).toEqual([]);
});

it('every command has a row in commands.ts', () => {
  const listed = [...Object.keys(COMMANDS), ...LOCAL_COMMANDS.map(([name]) => name), ...COMMANDS_WITHOUT_ROW];
  expect(listed.sort()).toEqual(commandTable.map(({ name }) => name).sort());
});
