# Restores a backup. See docs/operating/restore.md for the complete procedure. Only the resources
# in job.yaml are applied. The cluster manifests are included only to copy their names and options.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../cluster, job.yaml]
patches:
  - target: { labelSelector: app.kubernetes.io/name!=zkl-restore }
    patch: |
      kind: Any
      metadata:
        name: any
        annotations: { config.kubernetes.io/local-config: 'true' }
replacements:
  - source: { kind: StatefulSet, fieldPath: metadata.namespace }
    targets:
      - select: { labelSelector: app.kubernetes.io/name=zkl-restore }
        fieldPaths: [metadata.namespace]
        options: { create: true }
  - source: { kind: StatefulSet, fieldPath: spec.template.spec.containers.0.image }
    targets:
      - { select: { kind: Job }, fieldPaths: [spec.template.spec.containers.0.image] }
  - source: { kind: StatefulSet, fieldPath: spec.template.spec.containers.0.env }
    targets:
      - { select: { kind: Job }, fieldPaths: [spec.template.spec.containers.0.env] }
  - source: { kind: StatefulSet, fieldPath: spec.template.spec.containers.0.resources }
    targets:
      - { select: { kind: Job }, fieldPaths: [spec.template.spec.containers.0.resources] }
  - source: { kind: Job, fieldPath: spec.template.spec.hostname }
    targets:
      - select: { kind: Job }
        fieldPaths: ['spec.template.spec.volumes.[name=data].persistentVolumeClaim.claimName']
        options: { delimiter: '-', index: 1 }
      # The Job's pod has a generated name, so it cannot use POD_NAME.
      - select: { kind: Job }
        fieldPaths: ['spec.template.spec.containers.0.env.[name=ZKL_ADVERTISE].value']
        options: { delimiter: '.', index: 0 }
