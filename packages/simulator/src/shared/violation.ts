/** The error for a violated property. `property` is the name of the checker that found it. */
export class Violation extends Error {
  override readonly name = 'Violation';
  readonly code = 'VIOLATION';
  readonly property: string;

  constructor(property: string, message: string) {
    super(`${property}: ${message}`);
    this.property = property;
  }
}
