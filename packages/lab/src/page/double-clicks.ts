/**
 * Makes a double click count once. A click changes what is under the pointer, so the second one
 * would revive a killed server or answer the next question. The timeline's buttons keep their
 * meaning, and a user clicks them quickly to take several steps.
 */
export function ignoreDoubleClicks(): void {
  const onClick = (event: MouseEvent): void => {
    if (event.detail < 2 || (event.target as Element).closest('.time') !== null) return;
    event.preventDefault();
    event.stopPropagation();
  };
  addEventListener('click', onClick, { capture: true });
}
