import { create } from '@bufbuild/protobuf';
import type { ServiceImpl } from '@connectrpc/connect';
import { WhoAmIResponseSchema, type AuthService, type WhoAmIResponse } from '@zkl/protocol';
import { ANYONE } from '../../security/auth/caller.ts';
import type { Permit } from '../../security/auth/permit.ts';
import type { PolicyStatus } from '../../security/auth/policy-status.ts';
import { CLUSTER_RIGHT_NAMES } from '../../security/auth/rights.ts';
import { toConnectError } from '../rpc/connect-error.ts';
import { rejected } from '../../base/errors/request-failure.ts';
import { permitOf, RpcCall } from '../rpc/call-context-values.ts';

const DIRECT_ONLY =
  'Authenticate is only for direct connections. Over HTTP, send the token with each request in the header "authorization: Bearer <token>".';
const NO_POLICY = 'This server has no policy: it ignores credentials, and every client has full access.';

/**
 * Implements AuthService: accepts the bearer token of a direct connection, and reports a caller's
 * identity and grants.
 */
export function authService(status: () => PolicyStatus): ServiceImpl<typeof AuthService> {
  return {
    authenticate: async ({ token }, context) => {
      const isDirect = context instanceof RpcCall && context.isDirect;
      const permit = permitOf(context);
      const failure = isDirect
        ? await permit?.authenticate(token)
        : rejected('UNIMPLEMENTED', { message: DIRECT_ONLY, hint: DIRECT_ONLY });
      if (failure !== undefined) throw toConnectError(failure, 0);
      return { caller: permit?.identity.caller.name ?? ANYONE, tokenHoldsMs: permit?.tokenHoldsMs ?? 0 };
    },
    whoAmI: (_request, context) => whoAmI(permitOf(context), status()),
  };
}

function whoAmI(permit: Permit | undefined, { digest, enforced }: PolicyStatus): WhoAmIResponse {
  if (permit === undefined || digest === '') {
    return create(WhoAmIResponseSchema, { caller: ANYONE, by: 'none', note: NO_POLICY });
  }
  // `check` writes invalid credentials to the audit log. Otherwise WhoAmI could be used to guess
  // tokens unnoticed.
  const isRefused = permit.check({ method: 'WhoAmI' }) !== undefined;
  const { caller, by, problem } = permit.identity;
  const certificateNames = [...(permit.origin.certificate?.names ?? [])];
  const isUnnamed = by === 'certificate' && caller.name === ANYONE;
  const note =
    problem ??
    (isUnnamed ? 'The policy lists none of the certificate SANs (DNS names or URIs). The common name is ignored.' : '');
  const always = { by, certificateNames, note, policyDigest: digest, policyEnforced: enforced };
  if (isRefused) return create(WhoAmIResponseSchema, always);
  return create(WhoAmIResponseSchema, {
    ...always,
    caller: caller.name,
    groups: [...caller.groups],
    grants: caller.grants.map(({ path, allow, to }) => ({ path, allow: [...allow], to })),
    clusterRights: CLUSTER_RIGHT_NAMES.filter((right) => caller.meets(right)),
    tokenHoldsMs: permit.tokenHoldsMs,
  });
}
