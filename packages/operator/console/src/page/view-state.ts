import { signal } from "@preact/signals";

/** The page's view state. All of it is stored in the URL, so a link reproduces the view. */
export interface ViewState {
  readonly view: View;
  readonly [key: string]: string;
}

export const VIEWS = [
  "now",
  "talk",
  "workloads",
  "changes",
  "ask",
  "flows",
  "map",
  "services",
  "rules",
] as const;
export type View = (typeof VIEWS)[number];

/** Parses a query string. An unknown or missing view defaults to `now`. */
export function parseViewState(search: string): ViewState {
  const parameters = Object.fromEntries(new URLSearchParams(search));
  return { ...parameters, view: VIEWS.find((view) => view === parameters.view) ?? "now" };
}

/** Formats view state as a URL, omitting empty values. */
export function viewStateUrl(place: Partial<ViewState>): string {
  const entries = Object.entries(place).filter(
    (entry): entry is [string, string] => entry[1] !== undefined && entry[1] !== "",
  );
  const text = new URLSearchParams(
    entries.filter(([key, value]) => key !== "view" || value !== "now"),
  );
  return text.size === 0 ? "/" : `/?${text}`;
}

/** The current view state. */
export const viewState = signal<ViewState>(parseViewState(globalThis.location?.search ?? ""));

/** Navigates to a view and adds a history entry. */
export function navigate(to: Partial<ViewState> & { readonly view: View }): void {
  history.pushState(null, "", viewStateUrl(to));
  viewState.value = parseViewState(location.search);
  scrollTo(0, 0);
}

/**
 * Updates part of the view state. With `replaces`, no history entry is added: use it for state that
 * changes on every keystroke.
 */
export function updateViewState(parts: Readonly<Record<string, string>>, replaces = false): void {
  const address = viewStateUrl({ ...viewState.value, ...parts });
  if (replaces) history.replaceState(null, "", address);
  else history.pushState(null, "", address);
  viewState.value = parseViewState(location.search);
}

/** Keeps the view state in sync with the browser's back and forward buttons. */
export function listenToHistory(): void {
  addEventListener("popstate", () => {
    viewState.value = parseViewState(location.search);
  });
}
