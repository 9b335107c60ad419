/**
 * Switches planted bugs of the consensus protocol on for this whole process, until the next call.
 * See packages/consensus/src/testing/planted.
 */
export function switchPlantedBugs(bugs: ReadonlySet<string>): void {
  Object.assign(globalThis, { plantedBugs: bugs });
}
