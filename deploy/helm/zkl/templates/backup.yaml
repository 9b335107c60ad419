{{- $name := include "zkl.name" . -}}
# A backup each night; the newest seven are kept.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}-backups
  annotations:
    {{- include "zkl.keep" . | nindent 4 }}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: {{ .Values.backup.storage }} }
  {{- with .Values.storageClass }}
  storageClassName: {{ quote . }}
  {{- end }}
{{- /* Not just suspended, because Argo CD starts the restore only once all objects are healthy. */}}
{{- if not .Values.restore.from }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
spec:
  schedule: {{ squote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 3600
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: 3600
      template:
        metadata:
          {{- include "zkl.podMetadata" (list . (print $name "-backup")) | nindent 10 }}
        spec:
          {{- if .Values.backup.remote }}
          # Retries only the upload. A new pod would save again, and so delete an older backup.
          restartPolicy: OnFailure
          {{- else }}
          restartPolicy: Never
          {{- end }}
          enableServiceLinks: false
          automountServiceAccountToken: false
          {{- with .Values.backup.serviceAccount }}
          serviceAccountName: {{ quote . }}
          {{- end }}
          {{- include "zkl.pod" . | nindent 10 }}
          {{- if .Values.backup.remote }}
          # The upload starts only after the backup has succeeded.
          containers:
            {{- include "zkl.rclone" (dict "root" . "from" "/backups" "to" .Values.backup.remote) | nindent 12 }}
          initContainers:
          {{- else }}
          containers:
          {{- end }}
            - name: backup
              image: {{ include "zkl.image" . }}
              command: [zkl, backup, save, /backups/, --keep, '7']
              env:
                - name: NAMESPACE
                  valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
                - name: ZKL_ENDPOINTS
                  value: {{ $name }}-0.{{ $name }}.$(NAMESPACE).svc:7001,{{ $name }}-1.{{ $name }}.$(NAMESPACE).svc:7001,{{ $name }}-2.{{ $name }}.$(NAMESPACE).svc:7001
                - { name: ZKL_CA_FILE, value: /secrets/ca.pem }
                - { name: ZKL_TOKEN_FILE, value: /secrets/backup.token }
                {{- with .Values.env.RES_OPTIONS }}
                - { name: RES_OPTIONS, value: {{ quote . }} }
                {{- end }}
              resources:
                requests: { cpu: 100m, memory: 256Mi }
                limits: { memory: 1Gi }
              {{- include "zkl.restricted" . | nindent 14 }}
              volumeMounts:
                - { name: backups, mountPath: /backups }
                - { name: secrets, mountPath: /secrets, readOnly: true }
          volumes:
            - name: backups
              persistentVolumeClaim: { claimName: {{ $name }}-backups }
            - name: secrets
              {{- if .Values.tls.secret }}
              projected:
                sources:
                  - secret: { name: {{ include "zkl.secret" . }}, items: [{ key: backup.token, path: backup.token }] }
                  - {{ include "zkl.ca" . }}
              {{- else }}
              secret:
                secretName: {{ include "zkl.secret" . }}
                items:
                  - { key: ca.pem, path: ca.pem }
                  - { key: backup.token, path: backup.token }
              {{- end }}
            {{- if and .Values.backup.remote .Values.backup.rcloneSecret }}
            # Optional, so that a missing Secret stops only the upload, and not the backup before it.
            - { name: rclone, secret: { secretName: {{ quote .Values.backup.rcloneSecret }}, optional: true } }
            {{- end }}
{{- end }}
---
# Scale this to 1 to list backups or copy one in or out. Then scale it back to 0: while it runs, no
# other node can mount the volume.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-backups
spec:
  replicas: 0
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }}-backups }
  template:
    metadata:
      {{- include "zkl.podMetadata" (list . (print $name "-backups")) | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      {{- include "zkl.pod" . | nindent 6 }}
      containers:
        - name: shell
          image: {{ include "zkl.image" . }}
          command: [sleep, infinity]
          resources:
            requests: { cpu: 10m, memory: 64Mi }
            limits: { memory: 1Gi }
          {{- include "zkl.restricted" . | nindent 10 }}
          volumeMounts:
            - { name: backups, mountPath: /backups }
      volumes:
        - name: backups
          persistentVolumeClaim: { claimName: {{ $name }}-backups }
