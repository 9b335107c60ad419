{{- define "zkl.bindPod" -}}
metadata:
  {{- include "zkl.podMetadata" (list . (print (include "zkl.name" .) "-bind")) | nindent 2 }}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- include "zkl.pod" . | nindent 2 }}
  containers:
    - name: bind
      image: {{ include "zkl.image" . }}
      command: ['true']
      resources:
        requests: { cpu: 10m, memory: 64Mi }
        limits: { memory: 64Mi }
      {{- include "zkl.restricted" . | nindent 6 }}
      volumeMounts:
        - { name: backups, mountPath: /backups }
  volumes:
    - name: backups
      persistentVolumeClaim: { claimName: {{ include "zkl.name" . }}-backups }
{{- end -}}
# Cloud volumes stay Pending until a pod uses them, so `helm --wait` would wait for the first
# nightly backup. A Job cannot be changed, so its name depends on its contents.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "zkl.name" . }}-bind-{{ include "zkl.bindPod" . | sha256sum | trunc 6 }}
spec:
  template:
    {{- include "zkl.bindPod" . | nindent 4 }}
