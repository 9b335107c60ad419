import { CreateMode as ProtoCreateMode, type CreateOperation } from '@zkl/protocol';
import { isSequential, TTL_MS_MAX, type CreateCommand, type CreateMode } from '@zkl/wire';
import { badArguments, rejected, type Failure } from '../../base/errors/request-failure.ts';
import { pathFailure, valueFailure } from './request-checks.ts';

const MODES: Readonly<Record<ProtoCreateMode, CreateMode>> = {
  [ProtoCreateMode.UNSPECIFIED]: 'persistent',
  [ProtoCreateMode.PERSISTENT]: 'persistent',
  [ProtoCreateMode.EPHEMERAL]: 'ephemeral',
  [ProtoCreateMode.PERSISTENT_SEQUENTIAL]: 'persistentSequential',
  [ProtoCreateMode.EPHEMERAL_SEQUENTIAL]: 'ephemeralSequential',
  [ProtoCreateMode.CONTAINER]: 'container',
  [ProtoCreateMode.TTL]: 'ttl',
  [ProtoCreateMode.TTL_SEQUENTIAL]: 'ttlSequential',
};

/** The fields that a Create request and a transaction's create operation share. */
type CreateFields = Pick<CreateOperation, 'path' | 'data' | 'mode' | 'ttlMs' | 'ifAbsent'>;

/**
 * Validates a create and converts it to a command, or returns the first problem. Mode and TTL are
 * checked before the path, as in ZooKeeper. An ephemeral znode must name a session; whether that
 * session is still open is decided when the command is applied.
 */
export function readCreate(
  { path, data, mode: protoMode, ttlMs, ifAbsent }: CreateFields,
  valueBytesMax: number,
  hasSession: boolean,
): CreateCommand | Failure {
  // proto3 enums are open, so a client can send a number that is no mode.
  const mode = (MODES as Readonly<Record<number, CreateMode | undefined>>)[protoMode];
  if (mode === undefined) return badArguments('mode is not a known create mode.');
  const failure =
    modeFailure(mode, ttlMs, ifAbsent, hasSession) ??
    pathFailure(path, isSequential(mode)) ??
    valueFailure(data, valueBytesMax, path);
  if (failure !== undefined) return failure;
  const command = { kind: 'create', path, data: data ?? null, mode, ifAbsent } as const;
  return ttlMs === 0n ? command : { ...command, ttlMs: Number(ttlMs) };
}

function modeFailure(mode: CreateMode, ttlMs: bigint, ifAbsent: boolean, hasSession: boolean): Failure | undefined {
  const refuse = (message: string): Failure => rejected('BAD_ARGUMENTS', { message });
  const hasTtl = mode === 'ttl' || mode === 'ttlSequential';
  if (hasTtl && (ttlMs < 1n || ttlMs > BigInt(TTL_MS_MAX))) return refuse('ttl_ms must be in 1 .. 2^40 - 1.');
  if (!hasTtl && ttlMs !== 0n) return refuse('ttl_ms is allowed only with the modes TTL and TTL_SEQUENTIAL.');
  if (ifAbsent && isSequential(mode))
    return refuse('if_absent cannot be used with a sequential mode, which always creates a new znode.');
  if ((mode === 'ephemeral' || mode === 'ephemeralSequential') && !hasSession)
    return refuse('An ephemeral node needs a session.');
  return undefined;
}
