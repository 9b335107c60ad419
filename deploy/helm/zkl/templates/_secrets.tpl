{{/*
The parts that the setup Job and the renewal CronJob share. They take .root, the chart's context,
and .name, the name of the Job's objects.
*/}}

{{/* The Job's access, with further .rules, and .annotations for each object. */}}
{{- define "zkl.secretsAccess" -}}
{{- $secret := include "zkl.name" .root -}}
{{- $metadata := pick . "name" "annotations" | toYaml | nindent 2 -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{- $metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- $metadata }}
rules:
  - { apiGroups: [''], resources: [secrets], resourceNames: [{{ $secret }}], verbs: [get, update] }
  - { apiGroups: [''], resources: [secrets], resourceNames: [{{ $secret }}-authority], verbs: [get] }
  {{- with .rules }}{{ nindent 2 . }}{{ end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- $metadata }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .name }} }
subjects:
  - { kind: ServiceAccount, name: {{ .name }} }
{{- $network := .root.Values.networkPolicy }}
{{- if $network.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- $metadata }}
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: {{ .name }} }
  policyTypes: [Ingress, Egress]
  egress: {{ concat $network.dns $network.apiServer | toJson }}
{{- end }}
{{- end }}

{{/* The Job's spec, with further .flags. */}}
{{- define "zkl.secretsJob" -}}
backoffLimit: 1
# Below Helm's default timeout.
activeDeadlineSeconds: 240
template:
  metadata:
    {{- include "zkl.podMetadata" (list .root .name) | nindent 4 }}
  spec:
    restartPolicy: Never
    enableServiceLinks: false
    serviceAccountName: {{ .name }}
    automountServiceAccountToken: true
    {{- include "zkl.pod" .root | nindent 4 }}
    containers:
      - name: secrets
        image: {{ include "zkl.image" .root }}
        command: [zkl, kubernetes, secrets, {{ include "zkl.name" .root }}]
        args:
          - --cluster-domain
          - {{ quote .root.Values.clusterDomain }}
          {{- if include "zkl.hasServiceAccounts" .root }}
          - --signing-keys
          {{- end }}
          {{- range .flags }}
          - {{ . }}
          {{- end }}
        env:
          - { name: TMPDIR, value: /scratch }
        terminationMessagePolicy: FallbackToLogsOnError
        resources:
          requests: { cpu: 100m, memory: 256Mi }
          limits: { memory: 256Mi }
        {{- include "zkl.restricted" . | nindent 8 }}
        volumeMounts:
          - { name: scratch, mountPath: /scratch }
    volumes:
      # Keeps the CA's key off the node's disk.
      - { name: scratch, emptyDir: { medium: Memory } }
{{- end }}
