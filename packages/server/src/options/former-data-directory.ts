/**
 * Release 0.4 and earlier ignore ZKL_DATA_DIR, and keep the quotes of ZKL_DATA_FOLDER. The same
 * settings can therefore name another directory after an upgrade, on which the server would start
 * without its data.
 */
import { resolve } from 'node:path';
import { DEFAULT_DATA_DIR } from './define-options.js';
import type { Environment } from './environment.js';
import { hasFiles, identityOf } from './existing-path.js';
import { OptionError } from './option-error.js';

/**
 * Throws an OptionError if earlier releases would use another directory than `chosen`, and that one
 * has files. Data in `chosen` make no difference, because they may be an outdated copy.
 *
 * @param inFile - The data directory of the configuration file, if it has one.
 */
export function checkFormerDataDirectory(
  chosen: { readonly path: string; readonly origin: string | undefined },
  environment: Environment,
  inFile: unknown,
): void {
  const variable = environment['ZKL_DATA_FOLDER'];
  const former = variable?.trim() ? variable : typeof inFile === 'string' ? inFile : DEFAULT_DATA_DIR;
  if (former === chosen.path || !hasFiles(former) || identityOf(former) === identityOf(chosen.path)) return;
  const problem =
    `with these settings, release 0.4 and earlier use ${JSON.stringify(resolve(former))}, which has data. ` +
    'Nothing was changed. Move the data, or choose one of the two directories with --data-dir';
  throw new OptionError([
    { key: 'dataDir', value: JSON.stringify(chosen.path), problem, allowed: undefined, origin: chosen.origin },
  ]);
}
