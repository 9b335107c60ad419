apiVersion: batch/v1
kind: Job
metadata:
  name: zkl-restore
  labels: { app.kubernetes.io/name: zkl-restore }
spec:
  backoffLimit: 0
  template:
    spec:
      # The pod whose volume gets the data.
      hostname: zkl-0
      restartPolicy: Never
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: restore
          # The folder stands for its newest backup. Name a file in it for an older one.
          args: [restore, /backups/]
          # kustomize takes these three from the servers.
          image: zkl
          env: []
          resources: {}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /secrets, readOnly: true }
            - { name: backups, mountPath: /backups, readOnly: true }
      volumes:
        - name: data
          # kustomize puts in the hostname above.
          persistentVolumeClaim: { claimName: data-HOSTNAME }
        - name: secrets
          secret: { secretName: zkl }
        - name: backups
          persistentVolumeClaim: { claimName: zkl-backups }
---
# The other servers start empty, and must not begin a cluster without the restored one.
apiVersion: v1
kind: ConfigMap
metadata:
  name: zkl-begun
  labels: { app.kubernetes.io/name: zkl-restore }
data:
  ZKL_INITIAL_CLUSTER_STATE: existing
