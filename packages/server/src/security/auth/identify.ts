import type { SocketSecurity } from '../tls/socket-security.js';
import { isLoopback } from '../../options/members.js';
import { ANYONE, type Caller } from './caller.js';
import type { Policy } from './policy.js';
import { CLOCK_TOLERANCE_MS, NO_KEY, RUN_OUT, type SignedTokens } from './signed-tokens.js';
import type { ShownToken } from './tokens.js';

/** What the socket tells of a client. No header changes it. */
export interface Origin extends SocketSecurity {
  readonly address: string | undefined;
}

/** The policy and the keys in force. A change of either makes a new object. */
export interface Trust {
  readonly policy: Policy;
  readonly signed: SignedTokens | undefined;
}

/** Whom one policy takes some credentials for. */
export interface Identity {
  /** `anyone` also when there is a problem. */
  readonly caller: Caller;
  readonly by: 'none' | 'certificate' | 'token' | 'jwt';
  /** Why the credentials are wrong. */
  readonly problem: string | undefined;
  /** When they stop counting, in milliseconds since 1970. Undefined: not by time. */
  readonly untilMs: number | undefined;
}

type Found = { readonly name?: string | undefined; readonly problem?: string; readonly untilMs?: number };

const IN_CLEAR_TEXT =
  'The token came in clear text from another machine, so others may have read it: replace it, and connect with TLS.';

/** Finds the caller. A token counts before a certificate. */
export function identify(trust: Trust, origin: Origin, token: ShownToken | undefined): Identity {
  const {
    name = ANYONE,
    problem,
    untilMs,
  } = token === undefined ? byCertificate(trust, origin) : byToken(trust, origin, token);
  const by = token?.by ?? (origin.certificate === undefined ? 'none' : 'certificate');
  return { caller: trust.policy.caller(name), by, problem, untilMs };
}

function byCertificate({ policy }: Trust, { certificate }: Origin): Found {
  if (certificate === undefined) return {};
  const [name, other] = new Set(certificate.names.flatMap((one) => policy.content.owners.certificate.get(one) ?? []));
  if (other === undefined) return { name };
  return { problem: `The certificate fits two callers, ${name} and ${other}: the policy must give its names to one.` };
}

function byToken({ policy, signed }: Trust, { encrypted, address = '' }: Origin, token: ShownToken): Found {
  if (!encrypted && !isLoopback(address)) return { problem: IN_CLEAR_TEXT };
  if ('problem' in token) return token;
  const { owners } = policy.content;
  if (token.by === 'token') {
    const name = owners.token.get(token.hash);
    return name === undefined ? { problem: 'The token fits no caller of the policy.' } : { name };
  }
  const untilMs = token.expiresAtMs + CLOCK_TOLERANCE_MS;
  if (Date.now() >= untilMs) return { problem: RUN_OUT };
  if (signed?.hasKey(token.key) !== true) return { problem: NO_KEY };
  const name = owners.subject.get(token.subject);
  return name === undefined
    ? { problem: 'The subject of the signed token (sub) fits no caller of the policy.' }
    : { name, untilMs };
}
