import { readdirSync, readFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { allTargets } from './all-targets.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** Recognizes a decoder's source by its name, or by calls that parse bytes, JSON or YAML. */
const DECODES =
  /\bJSON\.parse\(|\bfromBinary\(|\bfromJson(?:String)?\(|\bparseDocument\(|\.readUInt|\.getUint(?:8|16|32)\(|new (?:ByteReader|Cursor|TextDecoder|BinaryReader)\(|^export (?:async )?function (?:decode|parse|scan)[A-Z]/m;

/** Decoders that need no fuzz target of their own, each with the reason. */
const EXEMPT: Readonly<Record<string, string>> = {
  'packages/server/src/bin/inspect-command.ts': 'reads what it has made itself, to print it',
  'packages/server/src/bin/config-command.ts': 'reads what it has made itself, to print it',
  'packages/server/src/base/logging/pretty-stream.ts': "reads the lines of the process's own logger",
  'packages/server/src/api/rpc/add-error-details.ts':
    "reads the body of an error that Connect has made; the endpoints' target goes through it",
  'packages/server/src/api/services/connect-stream.ts': 'decodes the messages that the server has just encoded',
  'packages/server/src/api/services/json-frames.ts': 'decodes the messages that the server has just encoded',
  'packages/cli/src/local-cluster/process/find-server-program.ts': 'reads the manifest of an installed package',
  'packages/cli/src/kubernetes/kubernetes-api.ts':
    "JSON.parse and a zod schema on the API server's response; any failure becomes one error",
  'packages/cli/src/kubernetes/secrets/secrets-api.ts':
    "JSON.parse and zod schemas on the API server's responses; any failure becomes one error",
  'packages/cli/src/kubernetes/secrets/complete-policy.ts':
    "JSON.parse and a zod schema, then the server's parser of policies, which has a target",
  'packages/cli/src/kubernetes/pod-address.ts': 'one anchored pattern, which returns undefined for any other text',
  'packages/cli/src/output/format-value.ts': 'shows data; invalid UTF-8 is shown as such, which its test tries',
  'packages/cli/src/transfer/point-in-time-options.ts': "passes an option's text to the parser of --until",
  'packages/cli/src/commands/schedules/schedules-commands.ts':
    'one pattern and Date.parse; any other text is a usage error',
  'packages/cli/src/undo/selected-writes.ts': 'one anchored pattern; any other text is a usage error',
  'packages/cli/src/undo/rules/recipe-znodes.ts': 'JSON.parse of a value; any failure means that it is no job record',
  'packages/server/src/backup/restore/remote/serve-sources.ts':
    'JSON.parse of a request that has proved the peer secret; any failure becomes one error',
  'packages/server/src/backup/restore/remote/source-stream.ts':
    'JSON from a verified sender of the same release, then a snapshot, which has a target',
  'packages/cli/src/child-process/init-process.ts': 'JSON that it has passed to itself',
  'packages/server/src/metrics/count-jobs.ts': "TextDecoder, which takes any bytes; the job's record has a target",
  'packages/cli/src/commands/locks/outer-locks.ts': 'JSON that an outer zkl wrote; anything else counts as no lock',
  'packages/cli/src/demo/write-load.ts': 'reads what the demo wrote',
  'packages/cli/src/output/job-tables.ts': 'JSON that it has just written itself',
  'packages/client-sdk/src/client/typed-znode/round-trip-check.ts': 'JSON that an edit has just written',
  'packages/client-sdk/src/client/watch/mirror-values.ts': 'calls the codec of typed znodes, and catches its errors',
  'packages/client-sdk/src/recipes/service-discovery.ts': 'JSON that it has just written itself',
  'packages/server/src/coordination/lock-queue/lock-queues.ts': 'TextDecoder, which takes any bytes',
  'packages/wire/src/paths/lock-entries.ts': 'one anchored pattern, which returns undefined for any other text',
  'packages/wire/src/options/logger-adapter.ts': 'JSON that it has just written itself',
  'packages/client-sdk/src/recipes/schedule/cron/parsed-cron.ts': 'caches what the library croner has parsed',
  'packages/client-sdk/src/recipes/group.ts': 'TextDecoder, which takes any bytes',
  'packages/client-sdk/src/recipes/counter.ts':
    'TextDecoder, which takes any bytes; a text that is no number is INVALID_VALUE, which its test tries',
  'packages/state-machine/src/reads/scan-znode-attributes.ts':
    'scans the tree, from a path that the caller has validated',
  'packages/log-store/src/directory/directory-lock.ts':
    'reads the note of the process that holds the lock, for a message; what is no note is left out',
};

function sources(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory())
      return ['node_modules', 'dist', 'gen', 'testing'].includes(entry.name) ? [] : sources(path);
    return /\.ts$/.test(entry.name) && !/\.(?:test|bench)\.ts$|^test-/.test(entry.name) ? [path] : [];
  });
}

/** The published packages. The simulator is omitted, because it reads only its own data. */
const PACKAGES = [
  'wire',
  'consensus',
  'log-store',
  'state-machine',
  'server',
  'client-sdk',
  'cli',
  'protocol',
  'zookeeper',
];
const files = PACKAGES.flatMap((name) => sources(join(ROOT, 'packages', name, 'src'))).map((path) =>
  relative(ROOT, path).split(sep).join('/'),
);
const decoders = files.filter((path) => DECODES.test(readFileSync(join(ROOT, path), 'utf8')));
const covered = new Set(allTargets.flatMap(({ covers }) => covers));

describe('the list of fuzz targets', () => {
  it('every decoder has a fuzz target, or a reason to be exempt', () => {
    expect(decoders.length).toBeGreaterThan(50);
    expect(decoders.filter((path) => !covered.has(path) && !Object.hasOwn(EXEMPT, path))).toEqual([]);
  });

  it('every file that a fuzz target covers, or that is exempt, exists', () => {
    expect([...covered, ...Object.keys(EXEMPT)].filter((path) => !files.includes(path))).toEqual([]);
  });

  it('fuzz targets have unique names', () => {
    expect(new Set(allTargets.map(({ name }) => name)).size).toBe(allTargets.length);
  });
});
