/** What is to be ended at the end, the last first. */
export class Cleanup extends AsyncDisposableStack {
  override defer(end: () => unknown): void {
    super.defer(async () => void (await end()));
  }
}
