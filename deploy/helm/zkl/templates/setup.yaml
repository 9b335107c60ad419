{{- define "zkl.setupRules" -}}
- { apiGroups: [''], resources: [secrets], verbs: [create] }
- { apiGroups: [''], resources: [configmaps], resourceNames: [{{ . }}-policy, {{ . }}-begun], verbs: [get] }
{{- end }}

{{- if not .Values.existingSecret }}
{{- $name := print (include "zkl.name" .) "-setup" }}
{{- $policy := print (include "zkl.name" .) "-policy" }}
{{- $events := "pre-install,pre-upgrade,pre-rollback" }}
{{- $hook := dict "helm.sh/hook" $events "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded,hook-failed" }}
{{- $flags := list "--policy" $policy }}
{{- if include "zkl.mayBootstrap" . }}
{{- $flags = append $flags "--create" }}
{{- end }}
# RBAC cannot limit `create` to a name, so this account exists only while its Job runs.
{{ include "zkl.secretsAccess" (dict "root" . "name" $name "annotations" $hook "rules" (include "zkl.setupRules" (include "zkl.name" .))) }}
---
# The Job reads this through the API, so a late pod of an earlier Job cannot write an older policy.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $policy }}
  annotations: {{- toYaml $hook | nindent 4 }}
data:
  policy.json: {{ .Values.policy | default dict | toJson | quote }}
---
# The Secrets are no objects of the release, so no rendering, prune or uninstall changes them.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-weight: '1'
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    {{- if or .Values.policy (not (include "zkl.mayBootstrap" .)) }}
    # The Job may refuse the policy, or miss its Secrets. Helm then prints the reason.
    helm.sh/hook-output-log-policy: hook-failed
    {{- end }}
spec:
  # A failed Job stays for a day, for its log.
  ttlSecondsAfterFinished: 86400
  {{- include "zkl.secretsJob" (dict "root" . "name" $name "flags" $flags) | nindent 2 }}
{{- end }}
