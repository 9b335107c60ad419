import {
  CommandReader,
  createsParents,
  decodeCommand,
  encodeCommand,
  KIND_ADVANCE_SEQUENCE,
  KIND_MASK,
  KIND_SESSION_OPEN,
  LEVEL_OF_LONG_PATHS,
  levelOfKind,
  SHORT_PATH_BYTES_MAX,
} from '@zkl/wire';
import { withQuotaMark } from '@zkl/wire/internal';
import { rejected, type Failure } from '../../base/errors/request-failure.ts';
import { writeTooLargeMessage } from '../../options/message-sizes.ts';
import type { LevelGate } from '../../replica/feature-levels/level-gate.ts';
import { CallerStamper, pooled } from '../../security/auth/prefix-writes-with-caller.ts';
import type { Client } from '../client-limits/per-owner-accounting.ts';
import type { ReplicatedLimits } from '../client-limits/session-client-id-limits.ts';
import { grantedTimeoutMs, type SessionTimeouts } from './granted-session-timeout.ts';
import { admitParents } from './create-parents.ts';

/** The server state and limits against which `admitWrite` checks a write. */
export interface WriteRules {
  readonly state: { readonly rules: { readonly level: number } };
  readonly levelGate: Pick<LevelGate, 'refusal' | 'isUndecided'>;
  readonly replicatedLimits: Pick<ReplicatedLimits, 'clientIdFailure' | 'opening'>;
  /** `writeBytesMax` applies to a write as it is stored in the log, including the caller's name. */
  readonly limits: SessionTimeouts & { readonly writeBytesMax: number };
}

/** A protocol-specific check of a well-formed command, which `reader` has just parsed. */
export type CheckWrite = (reader: CommandReader) => Failure | undefined;

const PATH_TOO_LONG = `A path may have at most ${SHORT_PATH_BYTES_MAX} bytes until the cluster is at feature level ${LEVEL_OF_LONG_PATHS}: see "zkl level".`;

/** Shared by all calls, which are synchronous, so that parsing a command allocates nothing. */
const reader = new CommandReader();

/**
 * Decides whether a client's encoded command may be proposed, whatever protocol it arrived by.
 * Returns the bytes to append to the log, or the failure to send to the client.
 *
 * The caller's grants are checked before the feature level and the size, because those errors
 * describe the cluster (its members, their releases, its limits), which an unauthorised caller must
 * not learn. An accepted write is returned without a copy unless it needs a prefix, it opens a
 * session, or `admitParents` rewrites it. `WriteCompletion` takes its outcome.
 *
 * @param stamper - A connection that pipelines writes must pass the same one for all of them.
 */
export function admitWrite(
  rules: WriteRules,
  command: Uint8Array,
  client: Client,
  stamper: CallerStamper | undefined = client.permit && new CallerStamper(client.permit),
  check?: CheckWrite,
): Uint8Array | Failure {
  if (!reader.read(command, 0, command.length)) return tooLarge(rules, command) ?? unreadable(rules, command[0]);
  const refusal = check?.(reader) ?? rules.replicatedLimits.clientIdFailure(reader, client);
  if (refusal !== undefined) return refusal;
  const prepared = reader.kind === KIND_SESSION_OPEN ? withGrantedTimeout(rules, command, client) : command;
  const { permit } = client;
  const failure = permit?.checkCommand(reader);
  if (failure !== undefined) return failure;
  if (
    reader.hasPath &&
    reader.pathEnd - reader.pathStart > SHORT_PATH_BYTES_MAX &&
    rules.state.rules.level < LEVEL_OF_LONG_PATHS
  )
    return rejected('BAD_ARGUMENTS', { message: PATH_TOO_LONG });
  const logged = createsParents(reader.kind)
    ? admitParents(rules, reader, prepared, permit?.requiredDepth(reader) ?? 0)
    : (rules.levelGate.refusal(reader.advancesSequence ? KIND_ADVANCE_SEQUENCE : command[0]) ?? prepared);
  if ('code' in logged) return logged;
  const marked = permit?.mustKeepQuotas(reader) === true ? withQuotaMark(logged, pooled) : logged;
  const named = stamper?.named(marked, rules.state.rules.level) ?? marked;
  return tooLarge(rules, named) ?? named;
}

function withGrantedTimeout(rules: WriteRules, bytes: Uint8Array, client: Client): Uint8Array {
  const decoded = decodeCommand(bytes);
  if (decoded?.command.kind !== 'sessionOpen') return bytes;
  const timeoutMs = grantedTimeoutMs(rules, client, decoded.command.timeoutMs);
  return encodeCommand({ ...decoded.command, timeoutMs }, decoded);
}

function tooLarge({ limits: { writeBytesMax } }: WriteRules, { length }: Uint8Array): Failure | undefined {
  if (length <= writeBytesMax) return undefined;
  return rejected('MESSAGE_TOO_LARGE', { message: writeTooLargeMessage(length, writeBytesMax) });
}

/** A command of an unknown kind probably comes from a newer client: report UNIMPLEMENTED for it. */
function unreadable({ levelGate }: WriteRules, tag: number | undefined): Failure {
  const isUnknownKind = tag !== undefined && levelOfKind(tag & KIND_MASK) === undefined;
  return (isUnknownKind ? levelGate.refusal(tag) : undefined) ?? rejected('MARSHALLING_ERROR');
}
