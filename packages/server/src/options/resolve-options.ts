import { hostname } from 'node:os';
import type { ServerId } from '@zkl/consensus';
import { mayHoldSecret, pathHint } from '@zkl/wire/internal';
import type { z } from 'zod';
import { checkAliases, mergeAliases } from './aliases.ts';
import { optionsSchema, type OrHostname, type ParsedOptions, type ServerOptionsInput } from './define-options.ts';
import { describeOptions } from './describe-options.ts';
import { isWildcard } from './member-options.ts';
import { withBufferLimits } from './memory-warnings.ts';
import type { BufferLimits } from './message-sizes.ts';
import { formatAddress, isLoopback, memberAt, type MemberAddress, type Members } from './parse-member-addresses.ts';
import { OptionError, type OptionProblem } from './option-error.ts';
import { ownMember } from './member-by-hostname.ts';
import { settleTls, tlsContradiction, type TlsOptions } from './tls-options.ts';

/** The validated options that a server runs with, with all defaults filled in. */
export interface ServerOptions extends Omit<
  ParsedOptions,
  'serverId' | 'members' | 'join' | 'dataDir' | 'host' | 'port' | 'peerSecret' | 'tls' | 'limits'
> {
  /** 0 for a joining server, until it has its id from its data directory or from the leader. */
  readonly serverId: ServerId;
  /** The initial members. Empty if only `join` is given. */
  readonly members: Members;
  readonly join: readonly MemberAddress[];
  readonly host: string;
  readonly port: number;
  readonly peerSecret: string | undefined;
  readonly tls: TlsOptions;
  readonly limits: ParsedOptions['limits'] & BufferLimits;
  /** Where peers and clients reach this server. */
  readonly ownAddress: MemberAddress;
  /** Whether `members` lists this server. */
  readonly isInitial: boolean;
  /** Whether the options are secure and complete enough for peers that `members` does not list. */
  readonly acceptsNewMembers: boolean;
}

/** The source of each option's value (a flag, a variable or a file path), by option key. */
export type OptionOrigins = ReadonlyMap<string, string>;

const DEFAULT_HOST = '127.0.0.1';
const DEFAULT_PORT = 7001;

/**
 * Validates the options, individually and against each other, and fills in the defaults. Throws an
 * OptionError.
 */
export function resolveOptions(
  input: OrHostname<ServerOptionsInput>,
  origins: OptionOrigins = new Map(),
): ServerOptions {
  const result = optionsSchema.safeParse(input);
  if (!result.success) throw new OptionError(result.error.issues.flatMap((issue) => problemsOf(issue, input, origins)));
  checkAliases(input, origins);
  const serverId = serverIdOf(result.data, input.serverId !== undefined, origins);
  const options = settle({ ...mergeAliases(result.data), serverId });
  const problems = contradictions(options, origins);
  if (input.serverId !== undefined && input.members === undefined && options.join.length === 0)
    problems.unshift(idWithoutMembers(options, origins));
  if (problems.length > 0) throw new OptionError(problems);
  return isJoining(options) ? { ...options, initialClusterState: 'existing' } : options;
}

/** Returns the options of a joining server that has obtained its id. */
export function withServerId(options: ServerOptions, serverId: ServerId): ServerOptions {
  return { ...options, serverId, isInitial: options.members.has(serverId) };
}

function serverIdOf(parsed: ParsedOptions, isGiven: boolean, origins: OptionOrigins): ServerId {
  const { serverId, members, advertise, join = [] } = parsed;
  const found = serverId === 'hostname' ? ownMember(members, hostname()) : serverId;
  if (isGiven && typeof found === 'number') return found;
  // The default id would make a joining server a second server 1, or a cluster of its own.
  if (advertise !== undefined && members !== undefined) return memberAt(members, advertise) ?? 0;
  if (typeof found === 'number') return join.length > 0 ? 0 : found;
  const key = 'serverId';
  throw new OptionError([{ key, value: showValue(serverId), ...found, allowed: undefined, origin: origins.get(key) }]);
}

/**
 * An id shows that the server is meant to be one of several. A member list in the data directory is
 * no substitute for the option, because it is lost with the disk.
 */
function idWithoutMembers({ serverId, ownAddress }: ServerOptions, origins: OptionOrigins): OptionProblem {
  const alone = serverId === 1 ? 'remove serverId' : `set members to ${serverId}=${formatAddress(ownAddress)}`;
  const problem = `neither members nor join is set, so this server could form a cluster of its own. Set members to the cluster's initial servers, or join to running ones. Only if it is a single server, ${alone}`;
  return { key: 'serverId', value: String(serverId), problem, allowed: undefined, origin: origins.get('serverId') };
}

function settle(parsed: ParsedOptions & { readonly serverId: ServerId }): ServerOptions {
  const { serverId, peerSecret, join = [] } = parsed;
  const own = parsed.advertise ?? parsed.members?.get(serverId);
  const given = parsed.host ?? own?.host ?? DEFAULT_HOST;
  // Replace `*` with a real address here. The host is later added to the allowed host names, where
  // `*` would allow every name.
  const [host, advertised] = given === '*' ? ['::', '0.0.0.0'] : [given, given];
  const port = parsed.port ?? own?.port ?? DEFAULT_PORT;
  const ownAddress = own ?? { host: advertised, port };
  const members: Members = parsed.members ?? new Map(join.length > 0 ? [] : [[serverId, ownAddress]]);
  const tls = settleTls(parsed.tls);
  const hasSecret = (peerSecret ?? parsed.peerSecretFile) !== undefined;
  const acceptsNewMembers = hasSecret && port !== 0 && ownAddress.port !== 0 && tlsContradiction(tls, 2) === undefined;
  const isInitial = members.has(serverId);
  const limits = withBufferLimits(parsed.limits);
  return { ...parsed, members, join, host, port, peerSecret, tls, limits, ownAddress, isInitial, acceptsNewMembers };
}

function isJoining({ join, isInitial }: ServerOptions): boolean {
  return join.length > 0 || !isInitial;
}

function problemsOf(issue: z.core.$ZodIssue, input: unknown, origins: OptionOrigins): OptionProblem[] {
  const path = issue.path.map(String);
  if (issue.code === 'unrecognized_keys') {
    return issue.keys.map((name) => unknownKey([...path, name].join('.'), origins));
  }
  const description = describeOptions().find(({ key }) => `${path.join('.')}.`.startsWith(`${key}.`));
  const key = description?.key ?? path.join('.');
  const value = valueAt(input, key);
  const expected = issue.code === 'custom' ? issue.message : 'invalid value';
  const isSecret = description?.secret === true || (ADDRESS_KEYS.has(key) && hasSecretAddress(value));
  const shown = isSecret ? '(secret)' : showValue(value);
  return [{ key, value: shown, problem: expected, allowed: description?.allowed, origin: origins.get(key) }];
}

const ADDRESS_KEYS: ReadonlySet<string> = new Set(['members', 'join', 'advertise', 'adminAddress']);

/** Whether an address, or a list or map of them, could hold a secret. Server ids do not count. */
function hasSecretAddress(value: unknown): boolean {
  if (typeof value === 'string') return mayHoldSecret(value.replace(/(^|,)\s*\d+\s*=/g, '$1'));
  return (value instanceof Map ? [...value.values()] : Object.values(value ?? {})).some(hasSecretAddress);
}

function unknownKey(key: string, origins: OptionOrigins): OptionProblem {
  return { key, value: undefined, problem: 'there is no such option', allowed: undefined, origin: origins.get(key) };
}

function valueAt(input: unknown, key: string): unknown {
  let value = input;
  for (const name of key.split('.')) {
    value = typeof value === 'object' && value !== null ? (value as Record<string, unknown>)[name] : undefined;
  }
  return value;
}

function showValue(value: unknown): string | undefined {
  if (value === undefined) return undefined;
  const plain: unknown = value instanceof Map ? Object.fromEntries(value) : value;
  const shown = typeof plain === 'number' ? String(plain) : (JSON.stringify(plain) ?? typeof plain);
  return shown.length > 200 ? `${shown.slice(0, 200)}...` : shown;
}

type Rule = (options: ServerOptions) => { readonly key: string; readonly problem: string } | undefined;

/** Validation rules that involve more than one option. */
const RULES: readonly Rule[] = [
  joinContradiction,
  ({ members, port }) =>
    members.size > 1 && (port === 0 || [...members.values()].some((member) => member.port === 0))
      ? {
          key: 'port',
          problem: 'port 0 (any free port) works only in a single-server cluster, because peers must know the port',
        }
      : undefined,
  (options) =>
    (options.peerSecret ?? options.peerSecretFile) === undefined &&
    (!options.insecurePeers || options.requirePolicy) &&
    reachableFromElsewhere(options)
      ? {
          key: 'peerSecret',
          problem: `members with non-loopback addresses (${offLoopback(options).join(', ')}) need a peer secret, the same on every server. Without one, anyone can impersonate a server and bypass any policy: to accept that, set both insecurePeers: true and requirePolicy: false`,
        }
      : undefined,
  (options) => tlsContradiction(options.tls, isJoining(options) ? 2 : options.members.size),
  ({ peerSecret, peerSecretFile }) =>
    peerSecret !== undefined && peerSecretFile !== undefined
      ? { key: 'peerSecretFile', problem: 'peerSecret is also set: use only one of the two' }
      : undefined,
  missingPolicy,
  ({ auth }) => {
    const missing = (['jwksFile', 'jwtIssuer', 'jwtAudience', 'policyFile'] as const).find(
      (key) => auth[key] === undefined,
    );
    return missing !== undefined && (auth.jwksFile ?? auth.jwtIssuer ?? auth.jwtAudience) !== undefined
      ? {
          key: `auth.${missing}`,
          problem:
            'JWT authentication needs all of auth.jwksFile, auth.jwtIssuer, auth.jwtAudience and auth.policyFile',
        }
      : undefined;
  },
  atLeast('timing.electionTimeoutMs', 'timing.heartbeatMs', 2),
  atLeast('timing.heartbeatMs', 'timing.tickMs'),
  atLeast('timing.maxSessionTimeoutMs', 'timing.minSessionTimeoutMs'),
  ({ limits }) =>
    limits.historyBytesMax < limits.valueBytesMax * 3 + 8 * 1024
      ? {
          key: 'limits.historyBytesMax',
          problem: `must be at least three times limits.valueBytesMax (${limits.valueBytesMax}) plus 8,192 bytes, so that the change history can store a change of the largest value`,
        }
      : undefined,
  atLeast('limits.pendingBytesMax', 'limits.valueBytesMax', 2),
  atLeast('limits.requestBytesInFlightMax', 'limits.valueBytesMax', 2),
];

function missingPolicy({ requirePolicy, auth, host }: ServerOptions): ReturnType<Rule> {
  if (!requirePolicy || auth.policyFile !== undefined || isLoopback(host)) return undefined;
  const problem = [
    `this server would listen on ${isWildcard(host) ? 'all addresses' : host} without a policy, so every client would have full access.`,
    'Give it a policy (`zkl help cert cluster` shows how to create one), by flag, variable or option:',
    '  --auth-policy-file policy.yaml',
    '  ZKL_AUTH_POLICY_FILE=policy.yaml',
    '  auth: { policyFile: "policy.yaml" }',
    'Or choose open access, if you trust everyone who can reach the port:',
    '  --require-policy=false',
    '  ZKL_REQUIRE_POLICY=false',
    '  requirePolicy: false',
  ].join('\n');
  return { key: 'auth.policyFile', problem };
}

function joinContradiction(options: ServerOptions): ReturnType<Rule> {
  const { serverId, members, ownAddress } = options;
  if (!isJoining(options)) return undefined;
  if (options.join.length === 0 && options.advertise === undefined) {
    const problem = `server ${serverId} is not in members, which lists ${[...members.keys()].join(', ')}`;
    return { key: 'serverId', problem };
  }
  const subject = options.join.length > 0 ? 'a server that joins' : 'a server that is not in members joins, so it';
  const broken = (key: string, need: string): ReturnType<Rule> => ({ key, problem: `${subject} ${need}` });
  if ((options.peerSecret ?? options.peerSecretFile) === undefined)
    return broken('peerSecret', "needs the cluster's peer secret, even on loopback or with insecurePeers");
  if (options.port === 0) return broken('port', 'needs a fixed port, because its peers must know the port');
  if (isWildcard(ownAddress.host)) return broken('advertise', 'needs an address that its peers can connect to');
  return options.initialClusterState === 'always'
    ? broken('initialClusterState', 'must not bootstrap a cluster: remove this option')
    : undefined;
}

type NumericKey = `timing.${keyof ServerOptions['timing']}` | `limits.${keyof ServerOptions['limits']}`;

/** The rule that the option `key` is at least `factor` times the option `other`. */
function atLeast(key: NumericKey, other: NumericKey, factor: 1 | 2 = 1): Rule {
  return (options) => {
    const base = Number(valueAt(options, other));
    if (Number(valueAt(options, key)) >= factor * base) return undefined;
    return { key, problem: `must be at least ${factor === 2 ? 'twice ' : ''}${other} (${base})` };
  };
}

function contradictions(options: ServerOptions, origins: OptionOrigins): OptionProblem[] {
  return RULES.flatMap((rule) => {
    const broken = rule(options);
    if (broken === undefined) return [];
    const value = broken.key === 'peerSecret' ? undefined : showValue(valueAt(options, broken.key));
    return [{ ...broken, value, allowed: undefined, origin: origins.get(broken.key) }];
  });
}

/**
 * Whether other machines can open peer connections. A single-server cluster without a secret
 * accepts none, whatever address it listens on.
 */
function reachableFromElsewhere(options: ServerOptions): boolean {
  return options.members.size > 1 && offLoopback(options).length > 0;
}

function offLoopback({ members, host, port }: ServerOptions): string[] {
  const addresses = [...members.values(), { host, port }];
  return [...new Set(addresses.filter((address) => !isLoopback(address.host)).map(formatAddress))];
}

/**
 * Returns the options as plain data for display, with member addresses as strings and the peer
 * secret masked. So is a key that was given in place of its path.
 */
export function printableOptions(options: ServerOptions): Readonly<Record<string, unknown>> {
  const { serverId, members, join, advertise, peerSecret, tls } = options;
  const printable: Record<string, unknown> = {
    ...options,
    serverId: serverId === 0 ? undefined : serverId,
    members:
      members.size === 0 ? undefined : Object.fromEntries([...members].map(([id, at]) => [id, formatAddress(at)])),
    join: join.map(formatAddress),
    advertise: advertise && formatAddress(advertise),
    peerSecret: peerSecret === undefined ? undefined : '(secret)',
    tls: { ...tls, keyFile: pathHint(tls.keyFile ?? '') === undefined ? tls.keyFile : '(secret)' },
  };
  for (const derived of ['ownAddress', 'isInitial', 'acceptsNewMembers']) delete printable[derived];
  return printable;
}
