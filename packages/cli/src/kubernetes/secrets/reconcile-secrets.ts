/**
 * Maintains a cluster's two Secrets. Everything irreplaceable is created in one write, as
 * NAME-authority, which is never updated. The servers' Secret NAME is derived from it, so a crash
 * between the two writes and a lost NAME have the same repair. Runs may overlap: every write is
 * conditional, and after a failed request the run starts over.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { CommandError, EXIT_FAILED, EXIT_UNKNOWN, NO_EFFECT, UsageError } from '../../output/explain-error.ts';
import { begunConfigMapOf } from '../record-bootstrap-done.ts';
import type { KubernetesApi } from '../kubernetes-api.ts';
import { completePolicy } from './complete-policy.ts';
import { CREDENTIAL_KEYS, newAuthority, renewIfDue } from './issue-credentials.ts';
import { NotAdmitted, RequestFailed, SecretsApi, toBase64, type SecretData, type StoredObject } from './secrets-api.ts';

const ATTEMPTS_MAX = 10;
/** The last attempt must end before the Job's deadline, at which Kubernetes deletes its log. */
const RETRY_MS_MAX = 100_000;
const PAUSE_MS = 1_000;
const CREATED_BY = 'app.kubernetes.io/created-by';
const DNS_NAME = /^(?=.{1,200}$)[a-z\d][a-z\d-]{0,62}(?:\.[a-z\d][a-z\d-]{0,62})*$/;

export interface SecretsOptions {
  /** The name of the servers' Secret, and of their Service. */
  readonly name: string;
  /** The name of the policy's ConfigMap. Without it, the policy stays and no Secret is created. */
  readonly policy?: string | undefined;
  /** Allows new credentials if both Secrets are missing, and the cluster has never served. */
  readonly create?: boolean | undefined;
  readonly signingKeys?: boolean | undefined;
  /** Default: cluster.local. */
  readonly clusterDomain?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  /** The time between attempts. Default: 1,000. */
  readonly pauseMs?: number | undefined;
}

export interface SecretsResult {
  /** The changed keys, as `secret/key`. */
  readonly written: readonly string[];
  readonly warnings: readonly string[];
}

/** @throws UsageError, or a CommandError that says what was written. */
export async function reconcileSecrets(kubernetes: KubernetesApi, options: SecretsOptions): Promise<SecretsResult> {
  const { name, policy, clusterDomain = 'cluster.local', signal, pauseMs = PAUSE_MS } = options;
  const invalid = [name, policy, clusterDomain].find((text) => text !== undefined && !DNS_NAME.test(text));
  if (invalid !== undefined)
    throw new UsageError(`${JSON.stringify(invalid)} is not a DNS name`, 'Use a-z, 0-9, dashes and dots.');
  if (options.create === true && policy === undefined)
    throw new UsageError('--create needs --policy', 'Name a ConfigMap whose policy.json is at least {}.');

  const service = `${name}.${kubernetes.namespace}.svc`;
  const hosts = [`*.${service}`, `${service}.${clusterDomain}`, 'localhost'];
  const api = new SecretsApi(kubernetes, signal);
  const retryUntilMs = performance.now() + RETRY_MS_MAX;
  for (let attempts = 1; ; attempts++) {
    try {
      const warnings = await (policy === undefined ? renew(api, options, hosts) : apply(api, options, hosts, policy));
      return { written: api.written, warnings };
    } catch (error) {
      // Denials are retried too, because a Role that was just created takes a moment to apply.
      const isLast = attempts === ATTEMPTS_MAX || performance.now() > retryUntilMs;
      if (!(error instanceof RequestFailed) || isLast) throw withEffect(error, api);
    }
    await delay(pauseMs, undefined, { signal });
  }
}

/** One attempt of the hook Job. It writes only after all checks, and returns warnings. */
async function apply(api: SecretsApi, options: SecretsOptions, hosts: string[], configMap: string): Promise<string[]> {
  const { name } = options;
  const { servers, authority: stored } = await readSecrets(api, name);
  // The pod of an earlier upgrade may still run. The policy is read after the Secret, and each
  // version of the ConfigMap changes the Secret's annotation, even if its rules are the same. So an
  // update with outdated rules either precedes the newer one, or conflicts.
  const source = await api.read('configmaps', configMap);
  if (source === undefined) throw new RequestFailed(`the ConfigMap ${configMap} does not exist`);
  const annotations = { 'zkl/policy-version': `${source.metadata.uid}/${source.metadata.resourceVersion}` };

  const isNew = servers === undefined && stored === undefined;
  const begun = begunConfigMapOf(name);
  // The clients of a cluster that has served would not trust a new CA.
  if (isNew && (options.create !== true || (await api.read('configmaps', begun)) !== undefined)) {
    throw failure(
      `the Secrets ${name} and ${name}-authority do not exist`,
      `Restore ${name}-authority from your copy. Without one, delete the ConfigMap ${begun}, and use --create for a new CA and tokens, which every client then needs. With Helm, install once with bootstrap=true,replicas=0.`,
    );
  }
  const authority = isNew ? await newAuthority() : stored;
  const credentials = servers ? credentialsOf(name, servers.data) : credentialsOf(`${name}-authority`, authority);
  const policy = await completePolicy(source.data['policy.json'] ?? '', credentials);
  const certificate = await renewCertificate(name, servers?.data ?? credentials, authority, hosts);
  if (certificate.error && !servers && !certificate.data) throw certificate.error;
  const keys = options.signingKeys === true ? await api.readSigningKeys() : {};
  const data = { ...certificate.data, ...keys, 'policy.yaml': toBase64(policy.text) };

  const labels = { [CREATED_BY]: 'zkl' };
  if (isNew) await api.create(`${name}-authority`, authority!, { labels });
  if (servers) await api.update(servers, data, annotations);
  else await api.create(name, { ...credentials, ...data }, { labels, annotations });

  // A lost CA must not block an upgrade, which may revoke a caller.
  if (certificate.error) return [...policy.warnings, `${certificate.error.message}. ${certificate.error.hint}`];
  const outdated = CREDENTIAL_KEYS.filter((key) => credentials[key] !== authority?.[key]).map(
    (key) => `${key} differs in ${name}-authority. Update it there, or a rebuilt ${name} gets the old value.`,
  );
  return [...policy.warnings, ...outdated];
}

/** One attempt of the CronJob. The certificate and the signing keys do not depend on each other. */
async function renew(api: SecretsApi, { name, signingKeys }: SecretsOptions, hosts: string[]): Promise<string[]> {
  const { servers, authority } = await readSecrets(api, name);
  if (servers === undefined)
    throw failure(`the Secret ${name} does not exist`, `Upgrade the release to rebuild it from ${name}-authority.`);
  const certificate = await renewCertificate(name, servers.data, authority, hosts);
  let keys: SecretData = {};
  try {
    if (signingKeys === true) keys = await api.readSigningKeys();
  } finally {
    await api.update(servers, { ...certificate.data, ...keys }, {});
  }
  if (certificate.error) throw certificate.error;
  return [];
}

/** Reads in the reverse order of creation, so that another run's new CA does not seem lost. */
async function readSecrets(
  api: SecretsApi,
  name: string,
): Promise<{ servers: StoredObject | undefined; authority: SecretData | undefined }> {
  const servers = await api.read('secrets', name);
  if (servers && (servers.metadata.labels?.[CREATED_BY] !== 'zkl' || 'ca.key' in servers.data)) {
    throw failure(
      `the Secret ${name} was not created for these servers by this command`,
      "Set existingSecret in the chart's values to use it as it is, or choose another name.",
    );
  }
  return { servers, authority: (await api.read('secrets', `${name}-authority`))?.data };
}

function credentialsOf(secret: string, data: SecretData = {}): SecretData {
  const missing = CREDENTIAL_KEYS.filter((key) => !data[key]);
  if (missing.length > 0)
    throw failure(`the Secret ${secret} lacks ${missing.join(', ')}`, 'Restore it from your copy.');
  return Object.fromEntries(CREDENTIAL_KEYS.map((key) => [key, data[key]!]));
}

async function renewCertificate(
  name: string,
  servers: SecretData,
  authority: SecretData | undefined,
  hosts: readonly string[],
): Promise<{ data: SecretData | undefined; error?: CommandError }> {
  const { data, problem } = authority ? await renewIfDue(servers, authority, hosts) : { problem: 'it does not exist' };
  if (problem === undefined) return { data };
  const error = failure(
    `the Secret ${name}-authority cannot renew the certificate: ${problem}`,
    `Restore that Secret from your copy, or put another CA into it and add that CA to ca.pem in ${name} and in all clients.`,
  );
  return { data, error };
}

function failure(message: string, hint: string): CommandError {
  return new CommandError('SECRETS_FAILED', message, hint);
}

function withEffect(cause: unknown, { written, hasUnknownWrite }: SecretsApi): unknown {
  const remedy =
    cause instanceof NotAdmitted
      ? 'Have that admission rule allow this Secret, or create it yourself and set existingSecret.'
      : "Check the Job's Role, its NetworkPolicy and the namespace's quota.";
  const hint = `${remedy} It is safe to run the Job again.`;
  const error = cause instanceof RequestFailed ? failure(cause.message, hint) : cause;
  if (!(error instanceof CommandError)) return error;
  const known = written.length > 0 ? `wrote ${written.join(', ')}` : NO_EFFECT;
  return new CommandError(error.code, error.message, error.hint, {
    effect: hasUnknownWrite ? 'UNKNOWN: a Secret may have been written' : known,
    exitCode: hasUnknownWrite ? EXIT_UNKNOWN : EXIT_FAILED,
  });
}
