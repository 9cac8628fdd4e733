/** The space between a focused control and the row that is pinned below it, in pixels. */
const GAP = 12;

/** Scrolls a control out from under the pinned row of its dialog or card. A browser ignores what covers a control. */
function uncover(element: HTMLElement): void {
  const pinned = element.closest('.modal, .card:has(.pinned)')?.querySelector('.pinned');
  if (!pinned || pinned.contains(element) || element.matches('[role$=dialog], div[tabindex="-1"]')) return;
  // A checkbox's input is hidden, and its label shows the focus.
  const shown = element.closest('label') ?? element;
  if (!(shown.compareDocumentPosition(pinned) & Node.DOCUMENT_POSITION_FOLLOWING)) return;
  shown.style.scrollMarginBlock = `${GAP}px ${pinned.getBoundingClientRect().height + GAP}px`;
  shown.scrollIntoView({ block: 'nearest' });
}

/** Scrolls to a control that has kept the focus while the content around it changed. */
export function keepInSight(element: HTMLElement): void {
  element.scrollIntoView({ block: 'nearest' });
  uncover(element);
}

/**
 * Keeps the keyboard's focus in sight. If the focused element leaves the page, as a button does once it has done its
 * work, the focus moves to the page's status, or else to its heading.
 */
export function guardFocus(): void {
  let last: { readonly element: HTMLElement; readonly isByKeyboard: boolean } | undefined;
  addEventListener('focusin', ({ target: element }) => {
    if (!(element instanceof HTMLElement)) return;
    last = { element, isByKeyboard: element.matches(':focus-visible') };
    if (last.isByKeyboard) uncover(element);
  });
  const isLost = (): boolean => last?.element.isConnected === false && document.activeElement === document.body;
  function recover(): void {
    if (!isLost()) return;
    const next = ['.modal [role$=dialog]', '.status', 'h1'].map((each) => document.querySelector<HTMLElement>(each));
    next.find(Boolean)?.focus({ preventScroll: !last?.isByKeyboard });
  }
  // In the next frame, a dialog that has closed has returned the focus to its button, if that is still there.
  new MutationObserver(() => isLost() && requestAnimationFrame(recover)).observe(document.body, {
    subtree: true,
    childList: true,
    attributeFilter: ['inert'],
  });
}
