/** Three nodes in three zones, with volumes that only their zone can mount, as in most clouds. */
import type { IPersistentVolumeClaim } from 'kubernetes-models/v1';
import type { Api } from './control-plane.ts';

const ZONE = 'topology.kubernetes.io/zone';
const DRIVER = 'zonal.example';

/** The annotation with which the scheduler asks for a volume that a node can mount. */
export const SELECTED_NODE = 'volume.kubernetes.io/selected-node';

/** Each zone has one node, and is named after it. */
export async function createZones(api: Api): Promise<void> {
  const capacity = { cpu: '64', memory: '256Gi', pods: '110' };
  for (const name of ['a', 'b', 'c']) {
    const labels = { [ZONE]: name, 'kubernetes.io/hostname': name };
    await api('POST', '/api/v1/nodes', { metadata: { name, labels }, status: { capacity, allocatable: capacity } });
    // The API server taints a new node as not ready.
    await api('PATCH', `/api/v1/nodes/${name}`, { spec: { taints: null } });
  }
  await api('POST', '/apis/storage.k8s.io/v1/storageclasses', {
    metadata: { name: 'zonal', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
    provisioner: DRIVER,
    volumeBindingMode: 'WaitForFirstConsumer',
  });
}

/** Creates the volume of a claim, once the scheduler has chosen a node for it. */
export async function provision(api: Api, { metadata, spec }: IPersistentVolumeClaim): Promise<void> {
  const { name, namespace, uid, annotations } = metadata!;
  const zone = annotations?.[SELECTED_NODE];
  if (zone === undefined || spec!.volumeName !== undefined) return;
  const nodeSelectorTerms = [{ matchExpressions: [{ key: ZONE, operator: 'In', values: [zone] }] }];
  await api('POST', '/api/v1/persistentvolumes', {
    metadata: { name: `pvc-${uid}` },
    spec: {
      accessModes: spec!.accessModes,
      capacity: spec!.resources!.requests,
      storageClassName: spec!.storageClassName,
      claimRef: { name, namespace, uid },
      csi: { driver: DRIVER, volumeHandle: uid },
      nodeAffinity: { required: { nodeSelectorTerms } },
    },
  });
}
