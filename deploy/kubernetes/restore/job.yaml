# Generated from the chart by deploy/helm/render.sh. You can edit your own copy.
apiVersion: batch/v1
kind: Job
metadata:
  name: zkl-restore
  labels: { app.kubernetes.io/name: zkl-restore }
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: { app.kubernetes.io/name: zkl-restore }
    spec:
      # The pod whose volume receives the restored data.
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
          # A directory selects its newest backup. To restore an older one, give its file name.
          args: [restore, /backups/]
          # kustomize copies image, env and resources from the servers' StatefulSet.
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
          # kustomize replaces HOSTNAME with the hostname above.
          persistentVolumeClaim: { claimName: data-HOSTNAME }
        - name: secrets
          secret: { secretName: zkl }
        - name: backups
          persistentVolumeClaim: { claimName: zkl-backups }
