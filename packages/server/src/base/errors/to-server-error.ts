import { CommittedLost, formatZxid } from '@zkl/consensus';
import { LogStoreError, type LogStoreErrorCode } from '@zkl/log-store';
import { DESCRIPTOR_ADVICE, isOutOfDescriptors } from '@zkl/log-store/internal';
import { OtherLimitsError } from '@zkl/state-machine';
import { PortError, type PortErrorCode } from './port-error.ts';
import { ServerError, type ServerErrorCode } from './server-error.ts';

const PORT_CODES: Readonly<Record<PortErrorCode, ServerErrorCode>> = {
  PORT_IN_USE: 'PORT_IN_USE',
  ADDRESS_NOT_AVAILABLE: 'ADDRESS_NOT_AVAILABLE',
  PERMISSION_DENIED: 'ADDRESS_NOT_AVAILABLE',
  LISTEN_FAILED: 'ADDRESS_NOT_AVAILABLE',
};

const LOG_STORE_CODES: Readonly<Partial<Record<LogStoreErrorCode, ServerErrorCode>>> = {
  FOLDER_IN_USE: 'DATA_FOLDER_IN_USE',
  FOLDER_OF_OTHER_SERVER: 'DATA_FOLDER_FOREIGN',
  FOLDER_OF_OTHER_CLUSTER: 'DATA_FOLDER_FOREIGN',
  FOLDER_FOREIGN: 'DATA_FOLDER_FOREIGN',
  FOLDER_FORMAT_UNKNOWN: 'DATA_FOLDER_FOREIGN',
  FOLDER_NOT_A_FOLDER: 'DATA_FOLDER_UNUSABLE',
  FOLDER_NOT_WRITABLE: 'DATA_FOLDER_UNUSABLE',
  TOO_MANY_OPEN_FILES: 'TOO_MANY_OPEN_FILES',
};

/** Converts any error that made a server fail to a ServerError with the matching code. */
export function toServerError(error: unknown): ServerError {
  if (error instanceof ServerError) return error;
  if (error instanceof OtherLimitsError)
    return new ServerError('CONFIGURATION', limitsProblem(error), { cause: error });
  if (error instanceof CommittedLost) return new ServerError('CONFIGURATION', lossProblem(error), { cause: error });
  const message = Error.isError(error) ? error.message : String(error);
  if (isOutOfDescriptors(error instanceof PortError ? error.cause : error))
    return new ServerError('TOO_MANY_OPEN_FILES', `${message}: ${DESCRIPTOR_ADVICE}`, { cause: error });
  return new ServerError(codeOf(error), message, { cause: error });
}

/**
 * Lists each limit that differs from the one the data was written with, by option name and with
 * both values.
 */
function limitsProblem({ made, own }: OtherLimitsError): string {
  const keys = (Object.keys(own) as (keyof typeof own)[]).filter((key) => made[key] !== own[key]);
  const lines = keys.map(
    (key) =>
      `limits.${key} = ${own[key]}: the data of this cluster was written with ${made[key]}, and all of its servers need the same value`,
  );
  return lines.join('\n');
}

function lossProblem({ kept, committed }: CommittedLost): string {
  return (
    `the other servers have lost writes: this server has committed writes up to ${formatZxid(committed)}, but the leader has them only up to ` +
    `${formatZxid(kept)}. The data directory of another server was emptied or replaced with an older copy. Keep the data directory of this ` +
    'server, which may be the only copy of these writes. To keep them, stop all servers and run "zkl-server restore" with this directory, ' +
    'which discards what the other servers have written since. To continue without them, start this server with an empty data directory'
  );
}

/**
 * Detects EACCES on a file. Errors for configured files (certificates, policy) are already
 * ServerErrors, so the file must be in the data directory.
 */
function isDeniedFile(error: unknown): boolean {
  return Error.isError(error) && 'path' in error && 'code' in error && error.code === 'EACCES';
}

function codeOf(error: unknown): ServerErrorCode {
  if (error instanceof PortError) return PORT_CODES[error.code];
  if (isDeniedFile(error)) return 'DATA_FOLDER_UNUSABLE';
  if (error instanceof LogStoreError) {
    const code = LOG_STORE_CODES[error.code];
    if (code !== undefined) return code;
    if (error.kind === 'disk') return 'DISK';
    if (error.kind === 'damage') return 'DAMAGE';
  }
  return 'INTERNAL';
}
