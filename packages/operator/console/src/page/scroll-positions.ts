// The URL holds the view, but not how far it is scrolled. The browser cannot restore that after a
// reload, because the content arrives later.

const STORAGE_KEY = "scroll-positions";
const SCROLLERS = "html, .scroller, .matrix-scroller, .panel";
/** Any of these means that the user has moved on. */
const USER_EVENTS = ["wheel", "pointerdown", "keydown"];

interface Saved {
  readonly search: string;
  readonly positions: readonly { readonly left: number; readonly top: number }[];
}

/** Remembers the scroll positions for the next load of this tab. */
export function saveScrollPositions(): void {
  const positions = Array.from(document.querySelectorAll(SCROLLERS), (element) => ({
    left: element.scrollLeft,
    top: element.scrollTop,
  }));
  const saved: Saved = { search: location.search, positions };
  storage()?.setItem(STORAGE_KEY, JSON.stringify(saved));
}

/** Scrolls to the saved positions of this view, as soon as its content is long enough. */
export function restoreScrollPositions(): void {
  const saved: Saved | null = JSON.parse(storage()?.getItem(STORAGE_KEY) ?? "null");
  storage()?.removeItem(STORAGE_KEY);
  if (saved?.search !== location.search) return;
  const observer = new MutationObserver(() => {
    const elements = document.querySelectorAll(SCROLLERS);
    const reached = saved.positions.map(({ left, top }, index) => {
      const element = elements[index];
      element?.scrollTo(left, top);
      return element && Math.hypot(element.scrollLeft - left, element.scrollTop - top) < 1;
    });
    if (reached.every(Boolean)) observer.disconnect();
  });
  observer.observe(document.body, { childList: true, subtree: true });
  // The positions are those of the complete page, so content that arrives later must not shift them.
  document.body.style.overflowAnchor = "none";
  const stop = () => {
    observer.disconnect();
    document.body.style.overflowAnchor = "";
  };
  for (const type of USER_EVENTS) addEventListener(type, stop, { once: true, passive: true });
}

/** A browser that blocks site data throws on access. */
function storage(): Storage | undefined {
  try {
    return sessionStorage;
  } catch {
    return undefined;
  }
}
