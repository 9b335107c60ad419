# Restores from the volume of the one server that is left: see docs/operating/troubleshoot.md.
# Its pod is the `hostname` in ../restore/job.yaml. The volume of the backups may be lost, too.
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
