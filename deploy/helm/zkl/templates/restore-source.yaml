{{- if eq (toString .Values.restore.from) "volume" }}
{{- $name := include "zkl.name" . }}
{{- $pod := print $name "-" .Values.restore.pod }}
# The backup volume may be in another zone than the restored one, so no pod mounts both. This pod
# reads the backup, and sends its state to the restore's Job.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-source
spec:
  replicas: 1
  # Only one node can mount the volume.
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }}-source }
  template:
    metadata:
      {{- include "zkl.podMetadata" (list . (print $name "-source")) | nindent 6 }}
    spec:
      # It has the options and the certificate of the restored server.
      hostname: {{ $pod }}
      subdomain: {{ $name }}-source
      enableServiceLinks: false
      automountServiceAccountToken: false
      {{- include "zkl.pod" . | nindent 6 }}
      containers:
        - name: source
          args: [serve-backups, /backups]
          image: {{ include "zkl.image" . }}
          env:
            {{- include "zkl.env" . | replace "$(POD_NAME)" $pod | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests: { cpu: {{ .Values.cpu }}, memory: {{ .Values.memory }} }
            limits: { memory: {{ .Values.memory }} }
          {{- include "zkl.restricted" . | nindent 10 }}
          volumeMounts:
            - { name: secrets, mountPath: /secrets, readOnly: true }
            - { name: backups, mountPath: /backups, readOnly: true }
      volumes:
        - name: secrets
          {{- include "zkl.secrets" . | nindent 10 }}
        - name: backups
          persistentVolumeClaim: { claimName: {{ $name }}-backups }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-source
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: {{ $name }}-source }
  ports:
    - { name: source, port: 7001 }
{{- if .Values.networkPolicy.enabled }}
{{- $source := printf "{ matchLabels: { app.kubernetes.io/name: %s-source } }" $name }}
{{- $restore := printf "{ matchLabels: { app.kubernetes.io/name: %s-restore } }" $name }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-source
spec:
  podSelector: {{ $source }}
  policyTypes: [Ingress, Egress]
  ingress:
    - { ports: [{ port: 7001 }], from: [{ podSelector: {{ $restore }} }] }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-restore
spec:
  podSelector: {{ $restore }}
  policyTypes: [Egress]
  egress:
    - { ports: [{ port: 7001 }], to: [{ podSelector: {{ $source }} }] }
{{- end }}
{{- end }}
