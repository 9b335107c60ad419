import { type CommandSpec, defineCommand } from '../../framework/command.ts';
import { apiOfPod } from '../../kubernetes/kubernetes-api.ts';
import { showLines } from '../../output/format-value.ts';

/** What the Helm chart's hook Job and CronJob run. */
export const kubernetesSecretsCommand: CommandSpec = defineCommand({
  name: 'kubernetes secrets',
  args: '<name>',
  summary: "as a Job of the Helm chart: create and renew a cluster's Secrets",
  explanation:
    'The Secret NAME-authority holds the CA, the peer secret and the tokens of ops and backup. It ' +
    'is never changed, so keep a copy. The servers mount the Secret NAME, whose certificate is ' +
    'renewed 60 days before it expires. With --policy, a missing NAME is rebuilt from ' +
    'NAME-authority. Keys pass through TMPDIR, which should be in memory.',
  options: [
    { flags: '--policy <configmap>', summary: "write the policy in this ConfigMap's policy.json, plus ops and backup" },
    {
      flags: '--create',
      summary: 'with --policy: create a CA and tokens if both Secrets and the ConfigMap NAME-begun are missing',
    },
    { flags: '--signing-keys', summary: "copy the issuer and the public keys of service accounts' tokens" },
    { flags: '--cluster-domain <domain>', summary: 'DNS domain of the Kubernetes cluster (default: cluster.local)' },
  ],
  examples: ['kubernetes secrets zkl --policy zkl-policy --create'],
  async run({ output, signal }, [name = ''], options) {
    const api = await apiOfPod(process.env);
    const { reconcileSecrets } = await import('../../kubernetes/secrets/reconcile-secrets.ts');
    const { written, warnings } = await reconcileSecrets(api, { ...options, name, signal });
    output.answer({ command: 'kubernetes secrets', written, warnings }, () =>
      written.length > 0 ? `wrote ${written.join(', ')}` : `the Secret ${name} is up to date`,
    );
    for (const warning of warnings) output.note(`warning: ${showLines(warning)}`);
  },
});
