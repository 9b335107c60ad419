/**
 * Switches planted bugs of the consensus protocol on for this whole process, until the next call.
 * See tools/planted.
 */
export function switchPlantedBugs(bugs: ReadonlySet<string>): void {
  Object.assign(globalThis, { plantedBugs: bugs });
}
