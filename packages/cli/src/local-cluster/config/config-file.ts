/** The configuration file that all servers of a local cluster share. */
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { decodeText } from '../../base/decode-text.ts';
import type { ClusterFile } from '../state/cluster-file.ts';
import { ClusterError } from '../errors.ts';

/**
 * Drops the remembered file, on Windows too. An empty path does not, because an unset variable in a
 * script must not remove a policy.
 */
const NO_FILE = '/dev/null';

/** The absolute path of the file that a start uses: the given one, or else the remembered one. */
export function chooseConfigFile(given: string | undefined, existing: ClusterFile | undefined): string | null {
  if (given === undefined) return existing?.configFile ?? null;
  return given === NO_FILE ? null : resolve(given);
}

/** For a start that uses a file which the user has not named this time. */
export function rememberedHint(configFile: string): string {
  return `The configuration file ${configFile} is remembered from an earlier start. Replace it with \`zkl cluster start --config FILE\`, or drop it with \`--config ${NO_FILE}\`.`;
}

/** Empty if there is no file, or if it cannot be read, which the servers report. */
export async function readConfigText({ configFile }: ClusterFile): Promise<string> {
  if (configFile === null) return '';
  return decodeText(await readFile(configFile).catch(() => new Uint8Array(0))) ?? '';
}

/** @throws ClusterError INVALID_OPTION if several servers would listen on one `adminAddress`. */
export async function checkAdminAddress(cluster: ClusterFile): Promise<void> {
  const setting = /^[^#\n]*\badminAddress["']?\s*:\s*["']?([^\s"',#]+:(\d+))/m;
  const [, address, port = 0] = setting.exec(await readConfigText(cluster)) ?? [];
  if (Number(port) === 0 || cluster.members.length === 1) return;
  throw new ClusterError(
    'INVALID_OPTION',
    `${cluster.configFile} sets adminAddress to ${address} for all ${cluster.members.length} servers, but only one can listen there`,
    'Remove adminAddress from the file: each server also serves /metrics on its main port.',
  );
}
