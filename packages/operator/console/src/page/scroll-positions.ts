// The URL holds the view, but not how far it is scrolled. The browser cannot restore that, because the
// content arrives later.

const STORAGE_KEY = "scroll-positions";
const SCROLLERS = "html, .scroller, .matrix-scroller, .panel";
const FOCUSED_LINK = "main a:focus, tr:focus a";
/** Any of these means that the user has moved on. */
const USER_EVENTS = ["wheel", "pointerdown", "keydown"];

/** Where the user was in a view. */
export interface Place {
  readonly positions: readonly { readonly left: number; readonly top: number }[];
  /** The address of the link that had the focus, or of the first one in the row that had it. */
  readonly link: string | undefined;
}

let returning = new AbortController();

export function readPlace(): Place {
  const positions = Array.from(document.querySelectorAll(SCROLLERS), (element) => ({
    left: element.scrollLeft,
    top: element.scrollTop,
  }));
  return { positions, link: document.querySelector<HTMLAnchorElement>(FOCUSED_LINK)?.href };
}

/** Returns to a place as soon as the view's content is long enough. Without one, goes to the top. */
export function goToPlace(place: Place | undefined): void {
  returning.abort();
  if (place === undefined) scrollTo(0, 0);
  else returnTo(place);
}

function returnTo(place: Place): void {
  const controller = new AbortController();
  const { signal } = controller;
  returning = controller;
  const observer = new MutationObserver(() => {
    const elements = document.querySelectorAll(SCROLLERS);
    for (const [index, { left, top }] of place.positions.entries())
      elements[index]?.scrollTo(left, top);
    const link = [...document.links].find(({ href }) => href === place.link);
    (link?.closest<HTMLElement>("tr[tabindex]") ?? link)?.focus({ preventScroll: true });
    const isReached = place.positions.every(({ left, top }, index) => {
      const element = elements[index];
      return element && Math.hypot(element.scrollLeft - left, element.scrollTop - top) < 1;
    });
    if (isReached && link?.href === place.link) observer.disconnect();
  });
  observer.observe(document.body, { childList: true, subtree: true });
  // The positions are those of the complete page, so content that arrives later must not shift them.
  document.body.style.overflowAnchor = "none";
  signal.onabort = () => {
    observer.disconnect();
    document.body.style.overflowAnchor = "";
  };
  for (const type of USER_EVENTS)
    addEventListener(type, () => controller.abort(), { signal, passive: true, capture: true });
}

/** Remembers the place for the next load of this tab. */
export function saveScrollPositions(): void {
  storage()?.setItem(STORAGE_KEY, JSON.stringify({ search: location.search, ...readPlace() }));
}

/** Returns to the place that was saved for this view. */
export function restoreScrollPositions(): void {
  const saved: (Place & { search: string }) | null = JSON.parse(
    storage()?.getItem(STORAGE_KEY) ?? "null",
  );
  storage()?.removeItem(STORAGE_KEY);
  if (saved?.search === location.search) goToPlace(saved);
}

/** A browser that blocks site data throws on access. */
function storage(): Storage | undefined {
  try {
    return sessionStorage;
  } catch {
    return undefined;
  }
}
