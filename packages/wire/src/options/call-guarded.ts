/** Calls a function of the application. Its exception or rejection goes to `onFailure`. */
export function callGuarded(call: () => unknown, onFailure: (error: unknown) => void): void {
  try {
    const result = call();
    if (result !== undefined) Promise.resolve(result).catch(onFailure);
  } catch (error) {
    onFailure(error);
  }
}
