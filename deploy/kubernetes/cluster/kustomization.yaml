# Three servers and their nightly backup: see docs/operating/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# The servers' certificate must match this namespace: *.zkl.coordination.svc
namespace: coordination
images:
  - name: zkl
    newName: registry.example/zkl
    newTag: '0.15.0'
resources: [servers.yaml, backup.yaml]
