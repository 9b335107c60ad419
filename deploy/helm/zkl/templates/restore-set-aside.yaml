{{- if .Values.restore.from }}
{{- $name := include "zkl.name" . }}
{{- /*
The claims that may have old data include those that a scale-down has left, and exclude lost ones,
whose Job could never start. Argo CD and `helm template` see no claims, and go by `replicas`.
*/}}
{{- $ordinals := until (int .Values.replicas) }}
{{- with (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
{{- $ordinals = list }}
{{- range . }}
{{- if and (regexMatch (printf "^data-%s-[0-9]+$" $name) .metadata.name) (eq .status.phase "Bound") (not .metadata.deletionTimestamp) }}
{{- $ordinals = append $ordinals (trimPrefix (printf "data-%s-" $name) .metadata.name | atoi) }}
{{- end }}
{{- end }}
{{- end }}
{{- /*
The servers may be started after any of these Jobs has failed, and must still form one cluster.
The restore has the weight 0, and goes first, so that a bad backup changes nothing. It cannot finish
without another initial member, so those are emptied last, when no old quorum is left. But a single
restored member serves at once, so its restore goes last.
*/}}
{{- $firstWeight := include "zkl.hasOneMember" . | empty | ternary 100 -1 }}
{{- range $ordinal := without $ordinals (int .Values.restore.pod) }}
{{- $pod := print $name "-" $ordinal }}
{{- with $ }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-set-aside-{{ $ordinal }}
  labels: { app.kubernetes.io/name: {{ $name }}-restore }
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-weight: {{ sub $firstWeight $ordinal | quote }}
    # A finished pod would prevent the deletion of its volume.
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  # It is refused until the last server has stopped.
  backoffLimit: 4
  activeDeadlineSeconds: {{ int64 .Values.restore.timeoutSeconds }}
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      {{- include "zkl.podMetadata" (list . (print $name "-restore")) | nindent 6 }}
    spec:
      hostname: {{ $pod }}
      restartPolicy: Never
      enableServiceLinks: false
      automountServiceAccountToken: false
      {{- include "zkl.pod" . | nindent 6 }}
      containers:
        - name: set-aside
          args: [set-aside, {{ quote .Values.restore.setAside }}]
          image: {{ include "zkl.image" . }}
          env:
            {{- include "zkl.env" . | replace "$(POD_NAME)" $pod | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 256Mi }
          {{- include "zkl.restricted" . | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /secrets, readOnly: true }
      volumes:
        - name: data
          persistentVolumeClaim: { claimName: data-{{ $pod }} }
        - name: secrets
          {{- include "zkl.secrets" . | nindent 10 }}
{{- end }}
{{- end }}
{{- end }}
