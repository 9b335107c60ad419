/** The address of a StatefulSet's pod, such as `zkl-3.zkl.coordination.svc:7001`. */
export interface PodAddress {
  readonly statefulSet: string;
  readonly ordinal: number;
  /** The rest of the address, which is the same for all pods of the StatefulSet. */
  readonly suffix: string;
}

const POD_ADDRESS = /^([a-z\d][a-z\d-]*)-(0|[1-9]\d{0,8})((?:\.[a-z\d.-]+)?:\d+)$/;

/** Returns undefined for an address that is not a pod's. */
export function parsePodAddress(address: string): PodAddress | undefined {
  const [, statefulSet, ordinal, suffix = ''] = POD_ADDRESS.exec(address.trim().toLowerCase()) ?? [];
  return statefulSet === undefined ? undefined : { statefulSet, ordinal: Number(ordinal), suffix };
}

export function formatPodAddress({ statefulSet, ordinal, suffix }: PodAddress): string {
  return `${statefulSet}-${ordinal}${suffix}`;
}
