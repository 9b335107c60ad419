# Restores from the volume of the only surviving server: see docs/operating/restore.md. Set
# `hostname` in ../restore/job.yaml to that server's pod. The backup volume is not needed.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../restore]
patches:
  - target: { kind: Job }
    patch: |
      apiVersion: batch/v1
      kind: Job
      metadata: { name: zkl-restore }
      spec:
        template:
          spec:
            containers:
              - name: restore
                args: [restore, /data/zkl]
                volumeMounts:
                  - { mountPath: /backups, $patch: delete }
            volumes:
              - { name: backups, $patch: delete }
