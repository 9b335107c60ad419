import type { SocketSecurity } from '../tls/socket-security.ts';
import { isLoopback } from '../../options/parse-member-addresses.ts';
import { ANYONE, type Caller } from './caller.ts';
import type { Policy } from './policy.ts';
import { CLOCK_TOLERANCE_MS, NO_KEY, EXPIRED, quoteClaim, type JwtVerifier } from './jwt-verifier.ts';
import type { PresentedToken } from './bearer-tokens.ts';

/**
 * The client's address and TLS state. They come from the socket, so request headers cannot forge
 * them.
 */
export interface Origin extends SocketSecurity {
  readonly address: string | undefined;
  /** True if the client speaks the ZooKeeper protocol. */
  readonly isZooKeeper?: boolean;
}

/**
 * The current policy and JWT keys. Replaced by a new object when either changes, so permits detect
 * a change by comparing references.
 */
export interface Trust {
  readonly policy: Policy;
  readonly signed: JwtVerifier | undefined;
}

/** The result of authenticating a client's credentials against one version of the policy. */
export interface Identity {
  /** The authenticated caller, or `anyone` if the credentials are missing or invalid. */
  readonly caller: Caller;
  readonly by: 'none' | 'certificate' | 'token' | 'jwt';
  /** Why the credentials were rejected, or undefined if they were not. */
  readonly problem: string | undefined;
  /** When the credentials expire, in milliseconds since 1970. Undefined if they do not expire. */
  readonly untilMs: number | undefined;
}

type Found = { readonly name?: string | undefined; readonly problem?: string; readonly untilMs?: number };

const UNKNOWN_TOKEN =
  'The bearer token matches no caller in the policy. Send the token alone, without quotes or base64.';
const IN_CLEAR_TEXT =
  'The bearer token was sent in plaintext from another machine and may have been intercepted: replace it, and connect with TLS.';

/** Maps credentials to a caller. A bearer token takes precedence over a client certificate. */
export function identify(trust: Trust, origin: Origin, token: PresentedToken | undefined): Identity {
  const {
    name = ANYONE,
    problem,
    untilMs,
  } = token === undefined ? byCertificate(trust, origin) : byToken(trust, origin, token);
  const by = token?.by ?? (origin.certificate === undefined ? 'none' : 'certificate');
  const caller = trust.policy.caller(name);
  return { caller: origin.isZooKeeper === true ? caller.asZooKeeper : caller, by, problem, untilMs };
}

function byCertificate({ policy }: Trust, { certificate }: Origin): Found {
  if (certificate === undefined) return {};
  const [name, other] = new Set(certificate.names.flatMap((one) => policy.content.owners.certificate.get(one) ?? []));
  if (other === undefined) return { name };
  return {
    problem: `The client certificate matches two callers, ${name} and ${other}: the policy must assign its names to only one.`,
  };
}

function byToken({ policy, signed }: Trust, { encrypted, address = '' }: Origin, token: PresentedToken): Found {
  if (!encrypted && !isLoopback(address)) return { problem: IN_CLEAR_TEXT };
  if ('problem' in token) return token;
  const { owners } = policy.content;
  if (token.by === 'token') {
    const name = owners.token.get(token.hash);
    return name === undefined ? { problem: UNKNOWN_TOKEN } : { name };
  }
  const untilMs = token.expiresAtMs + CLOCK_TOLERANCE_MS;
  if (Date.now() >= untilMs) return { problem: EXPIRED };
  if (signed?.hasKey(token.key) !== true) return { problem: NO_KEY };
  const name = owners.subject.get(token.subject);
  return name === undefined
    ? { problem: `The subject (sub) of the JWT matches no caller in the policy: it is ${quoteClaim(token.subject)}.` }
    : { name, untilMs };
}
