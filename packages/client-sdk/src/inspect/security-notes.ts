import type { ServerStatus } from '../base/api/cluster-results.ts';
import type { SecurityStatus } from '../base/api/credentials.ts';
import type { Note } from './overview-types.ts';
import type { Finding } from './facts/diagnosis-types.ts';
import { THRESHOLDS } from './facts/thresholds.ts';

type Server = Pick<ServerStatus, 'serverId' | 'security'>;

/**
 * Security notes for `status`. Every server is checked, because the weakest one exposes the
 * cluster.
 */
export function securityNotes(servers: readonly Server[]): Note[] {
  return securityFindings(servers, Date.now()).map(({ note }) => note);
}

/** {@link securityNotes}, with the problem that each note is about, if it is one. */
export function securityFindings(servers: readonly Server[], nowMs: number): Finding[] {
  const stale = reloadNotes(servers);
  const policy = policyNotes(servers).filter(({ note: [, how] }) => how !== 'good' || stale.length === 0);
  return [...stale, ...policy, ...tlsNotes(servers), ...servers.flatMap((server) => expiryNotes(server, nowMs))];
}

function reloadNotes(servers: readonly Server[]): Finding[] {
  return [...new Set(servers.flatMap(({ security }) => security?.reloadsFailed ?? []))].flatMap((what) => {
    const text =
      what === 'policy'
        ? 'the changed policy is NOT in force, because it failed to load: run "zkl-server policy check"'
        : `changed files (${what}) are NOT in force: see reload_failed in the log`;
    return about(servers, 'bad', text, (own) => own?.reloadsFailed.includes(what), 'ZklReloadFailed');
  });
}

function expiryNotes({ serverId, security }: Server, nowMs: number): Finding[] {
  const end = new Date(security?.certificateExpiresAtMs || NaN);
  const leftMs = end.getTime() - nowMs;
  if (Number.isNaN(leftMs) || leftMs >= THRESHOLDS.certificateLeftMsMin) return [];
  const text = `server ${serverId}: its certificate ${leftMs > 0 ? 'expires' : 'expired'} at ${end.toISOString()}: renew it, or the CA in its chain that expires then`;
  return [{ name: 'ZklCertificateEnds', servers: [serverId], note: [text, leftMs > 0 ? 'warn' : 'bad'] }];
}

function policyNotes(servers: readonly Server[]): Finding[] {
  const notes = about(
    servers,
    'bad',
    'open to everybody: anyone who can reach the port has full access',
    (own) => own?.openToEverybody,
    'ZklOpenToEverybody',
  );
  const aclText = 'anyone can bypass some ZooKeeper ACLs: see acl_unprotected in the log';
  notes.push(...about(servers, 'bad', aclText, (own) => own?.aclsUnprotected, 'ZklOpenToEverybody'));
  const digests = new Set(servers.flatMap(({ security }) => security?.policyDigest || []));
  if (digests.size === 0) return notes;
  notes.push(
    ...about(
      servers,
      'bad',
      'no policy, so permissions are not checked',
      (own) => !own?.policyDigest,
      'ZklPoliciesDiffer',
    ),
    ...about(
      servers,
      'warn',
      'the policy is not enforced',
      (own) => own && own.policyDigest !== '' && !own.policyEnforced,
    ),
  );
  if (digests.size > 1) {
    const each = servers.map(({ serverId, security }) => `server ${serverId} has ${security?.policyDigest || 'none'}`);
    const text = `the policies differ: ${each.join(', ')}; if this persists, look for reload_failed in the logs`;
    notes.push({ name: 'ZklPoliciesDiffer', servers: servers.map(({ serverId }) => serverId), note: [text, 'bad'] });
  }
  if (notes.length > 0) return notes;
  return [{ servers: [], note: [`all responding servers enforce the policy ${[...digests].join()}`, 'good'] }];
}

function tlsNotes(servers: readonly Server[]): Finding[] {
  const hasTls = (own: SecurityStatus | undefined): boolean => own !== undefined && own.tlsMode !== 'off';
  if (!servers.some(({ security }) => hasTls(security))) return [];
  const notes = about(servers, 'warn', 'no TLS', (own) => !hasTls(own));
  const refusedText = 'peers will refuse the certificate on new connections: see certificate_invalid in the log';
  notes.push(...about(servers, 'bad', refusedText, (own) => own?.certificateRefused, 'ZklCertificateEnds'));
  for (const { serverId, security } of servers) {
    if (security?.tlsMode !== 'optional') continue;
    const { clearTextClients: count, clearTextFrom } = security;
    const who = count > 1 ? `${count} clients use` : `${count || 'no'} client uses`;
    const from = count === 0 ? '' : `, from ${clearTextFrom.join(', ')}`;
    const text = `server ${serverId}: TLS is optional, and ${who} clear text${from}`;
    notes.push({ servers: [serverId], note: [text, count === 0 ? 'plain' : 'warn'] });
  }
  return notes;
}

/** One note that lists all servers matching `isTrue`. */
function about(
  servers: readonly Server[],
  how: Note[1],
  text: string,
  isTrue: (own: SecurityStatus | undefined) => boolean | undefined,
  name?: Finding['name'],
): Finding[] {
  const ids = servers.filter(({ security }) => isTrue(security)).map(({ serverId }) => serverId);
  if (ids.length === 0) return [];
  return [{ name, servers: ids, note: [`${ids.length === 1 ? 'server' : 'servers'} ${ids.join(', ')}: ${text}`, how] }];
}
