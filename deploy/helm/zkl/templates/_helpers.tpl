{{/* As a subchart, the bare release name would select the application's pods too. */}}
{{- define "zkl.name" -}}
{{- $suffix := ternary "" "-zkl" (contains "zkl" .Release.Name) -}}
{{- .Values.name | default (print .Release.Name $suffix) -}}
{{- end }}

{{/* The cluster named zkl has the id of the kustomize files, so that Helm can adopt it. */}}
{{- define "zkl.idSuffix" -}}
{{- if ne (include "zkl.name" .) "zkl" }}.{{ include "zkl.name" . }}{{ end -}}
{{- end }}

{{- define "zkl.clusterId" -}}
{{- .Values.clusterId | default (print .Release.Namespace (include "zkl.idSuffix" .)) -}}
{{- end }}

{{- define "zkl.hasServiceAccounts" -}}
{{- if contains "\"system:serviceaccount:" (toJson .Values.policy.callers) }}true{{ end -}}
{{- end }}

{{/* `quote` alone would print a large number as 1e+06. */}}
{{- define "zkl.string" }}{{ kindIs "string" . | ternary . (toJson .) | quote }}{{ end }}

{{- define "zkl.keep" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false,Delete=false
kustomize.toolkit.fluxcd.io/prune: disabled
{{- end }}

{{- define "zkl.restricted" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{- define "zkl.secret" }}{{ .Values.existingSecret | default (include "zkl.name" .) }}{{ end }}

{{- define "zkl.pod" -}}
securityContext:
  runAsNonRoot: true
  {{- with .Values.userId }}
  runAsUser: {{ int64 . }}
  runAsGroup: {{ int64 . }}
  fsGroup: {{ int64 . }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- $pod := omit (default dict .Values.pod) "labels" "annotations" }}
{{- /* An umbrella chart may give this any shape, for its other charts, so take only the names. */}}
{{- $secrets := (.Values.global).imagePullSecrets }}
{{- range $name := kindIs "slice" $secrets | ternary $secrets (list $secrets) | compact }}
{{- if kindIs "map" $name }}{{ $name = get $name "name" }}{{ end }}
{{- if and $name (kindIs "string" $name) }}
{{- $_ := set $pod "imagePullSecrets" (append (default list $pod.imagePullSecrets) (dict "name" $name) | uniq) }}
{{- end }}
{{- end }}
{{- with $pod }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* Takes a list of the chart's context, and the name by which the pod is selected. */}}
{{- define "zkl.podMetadata" -}}
{{- $pod := default dict (first .).Values.pod -}}
labels: { app.kubernetes.io/name: {{ last . }}
{{- range $key, $value := $pod.labels }}, {{ quote $key }}: {{ quote $value }}{{ end }} }
{{- with $pod.annotations }}
annotations: {{ toJson . }}
{{- end }}
{{- end }}

{{/* Whether empty servers may start a new cluster, unless the ConfigMap NAME-begun exists. */}}
{{- define "zkl.mayBootstrap" -}}
{{- if and .Values.bootstrap (not .Values.restore.from) }}true{{ end -}}
{{- end }}

{{/* Whether the cluster starts, or is restored, with one member, which then needs no other. */}}
{{- define "zkl.hasOneMember" -}}
{{- with .Values.env.ZKL_MEMBERS }}
{{- if not (contains "," (toString .)) }}true{{ end }}
{{- else }}
{{- if eq (int .Values.initialMembers) 1 }}true{{ end }}
{{- end }}
{{- end }}

{{- define "zkl.ca" -}}
{{- if .Values.tls.caConfigMap -}}
configMap: { name: {{ quote .Values.tls.caConfigMap }}, items: [{ key: ca.crt, path: ca.pem }] }
{{- else -}}
secret: { name: {{ quote .Values.tls.secret }}, items: [{ key: ca.crt, path: ca.pem }] }
{{- end }}
{{- end }}

{{/* The files have the same names, whoever issues the certificate. */}}
{{- define "zkl.secrets" -}}
{{- if .Values.tls.secret -}}
projected:
  sources:
    - secret:
        name: {{ include "zkl.secret" . }}
        items:
          - { key: peer.secret, path: peer.secret }
          - { key: policy.yaml, path: policy.yaml }
          - { key: ops.token, path: ops.token }
          {{- if include "zkl.hasServiceAccounts" . }}
          - { key: jwks.json, path: jwks.json }
          {{- end }}
    - secret:
        name: {{ quote .Values.tls.secret }}
        items: [{ key: tls.crt, path: server.pem }, { key: tls.key, path: server.key }]
    - {{ include "zkl.ca" . }}
{{- else -}}
secret: { secretName: {{ include "zkl.secret" . }} }
{{- end }}
{{- end }}

{{/*
A container that copies complete backups from .from to .to. It neither replaces nor deletes a file,
so a damaged or empty volume cannot harm the remote copies. .only is a pattern of file names,
and .root is the chart's context.
*/}}
{{- define "zkl.rclone" -}}
{{- $backup := .root.Values.backup -}}
- name: rclone
  image: {{ include "zkl.rcloneImage" .root | quote }}
  command: [rclone, copy, --ignore-existing, --include, {{ print "/" (.only | default "*.zklb") | quote }}, --verbose]
  args: [{{ quote .from }}, {{ quote .to }}]
  env:
    # Keeps the configuration in memory, because the user has no home directory.
    - { name: RCLONE_CONFIG, value: /dev/null }
  {{- with $backup.rcloneSecret }}
  envFrom:
    - secretRef: { name: {{ quote . }} }
  {{- end }}
  resources:
    requests: { cpu: 100m, memory: 128Mi }
    limits: { memory: 512Mi }
  {{- include "zkl.restricted" . | nindent 2 }}
  volumeMounts:
    - { name: backups, mountPath: /backups }
    {{- if $backup.rcloneSecret }}
    - { name: rclone, mountPath: /rclone, readOnly: true }
    {{- end }}
{{- end }}
