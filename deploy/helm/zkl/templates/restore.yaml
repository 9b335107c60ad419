{{- $name := include "zkl.name" . -}}
{{- $pod := print $name "-" .Values.restore.pod -}}
{{- $from := .Values.restore.from -}}
{{- if or $from .Values.kustomize }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-restore
  labels: { app.kubernetes.io/name: {{ $name }}-restore }
{{- if .Values.kustomize }}
spec:
  backoffLimit: 0
{{- else }}
  # As a hook, the restore does not run again in a rollback to this revision.
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
spec:
  # The restore is refused until the last server has stopped.
  backoffLimit: 4
  # Helm's timeout does not stop a Job.
  activeDeadlineSeconds: {{ int64 .Values.restore.timeoutSeconds }}
  # Leaves time to read the report. Until then, the pod prevents the deletion of its volumes.
  ttlSecondsAfterFinished: 3600
{{- end }}
  template:
    metadata:
      {{- include "zkl.podMetadata" (list . (print $name "-restore")) | nindent 6 }}
    spec:
      # The pod whose volume receives the restored data.
      hostname: {{ $pod }}
      restartPolicy: Never
      enableServiceLinks: false
      automountServiceAccountToken: false
      {{- include "zkl.pod" . | nindent 6 }}
      {{- if eq $from "remote" }}
      {{- with .Values.backup.serviceAccount }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- $hasEpoch := regexMatch `--after-(token|epoch\W+0*[1-9])` (toJson .Values.restore.flags) }}
      {{- $only := ternary (regexQuoteMeta .Values.restore.file) "" $hasEpoch }}
      # Without a token or an epoch above 0, all backups are needed: one may reveal a restore.
      initContainers:
        {{- include "zkl.rclone" (dict "root" . "from" .Values.backup.remote "to" "/backups" "only" $only) | nindent 8 }}
      {{- end }}
      containers:
        - name: restore
          {{- if .Values.kustomize }}
          # A directory selects its newest backup. To restore an older one, give its file name.
          args: [restore, /backups/]
          # kustomize copies image, env and resources from the servers' StatefulSet.
          image: {{ include "zkl.image" . }}
          env: []
          resources: {}
          {{- else }}
          args:
            - restore
            - {{ eq $from "survivor" | ternary (print "/data/" (default "zkl" .Values.restore.file)) (print "/backups/" .Values.restore.file) | quote }}
            {{- if eq $from "volume" }}
            - --via={{ $pod }}.{{ $name }}-source.$(NAMESPACE).svc:7001
            {{- end }}
            {{- range .Values.restore.flags }}
            - {{ include "zkl.string" . }}
            {{- end }}
          image: {{ include "zkl.image" . }}
          env:
            {{- include "zkl.env" . | replace "$(POD_NAME)" $pod | nindent 12 }}
          resources:
            requests: { cpu: {{ .Values.cpu }}, memory: {{ .Values.memory }} }
            limits: { memory: {{ .Values.memory }} }
          {{- end }}
          {{- include "zkl.restricted" . | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /secrets, readOnly: true }
            - { name: backups, mountPath: /backups, readOnly: true }
      volumes:
        - name: data
          # kustomize replaces HOSTNAME with the hostname above.
          persistentVolumeClaim: { claimName: data-{{ if .Values.kustomize }}HOSTNAME{{ else }}{{ $pod }}{{ end }} }
        - name: secrets
          {{- include "zkl.secrets" . | nindent 10 }}
        - name: backups
          {{- if .Values.kustomize }}
          persistentVolumeClaim: { claimName: {{ $name }}-backups }
          {{- else }}
          emptyDir: {}
          {{- end }}
        {{- if and (eq $from "remote") .Values.backup.rcloneSecret }}
        - { name: rclone, secret: { secretName: {{ quote .Values.backup.rcloneSecret }} } }
        {{- end }}
{{- end }}
{{- if not (include "zkl.mayBootstrap" .) }}
---
# Empty servers must not bootstrap a new cluster, even if older settings are applied again. In a new
# namespace, no startup probe has created this.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-begun
  labels: { app.kubernetes.io/name: {{ $name }}-restore }
  annotations:
    {{- include "zkl.keep" . | nindent 4 }}
    # A hook outlasts a rollback, and can replace a ConfigMap that Helm does not own.
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
data:
  ZKL_INITIAL_CLUSTER_STATE: existing
{{- end }}
