import { signal } from "@preact/signals";
import { goToPlace, type Place, readPlace } from "./scroll-positions.ts";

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

/** What a history entry remembers beside its URL. */
interface Entry {
  /** Where the user was when they followed a link from it. */
  readonly place?: Place;
  /** For a details screen, the list from which it was opened. */
  readonly list?: { readonly state: ViewState; readonly place: Place } | undefined;
}

function entry(): Entry {
  return history.state ?? {};
}

/** Returns the workload, ruleset, service or commit that a view shows, or "" for a list. */
export function subjectOf({ id, commit }: Partial<ViewState>): string {
  return id || commit || "";
}

/** Navigates to a view and adds a history entry. */
export function navigate(to: Partial<ViewState> & { readonly view: View }, at?: Place): void {
  const state = viewState.value;
  const place = readPlace();
  const staysInView = to.view === state.view && subjectOf(to) !== "";
  const list = subjectOf(state) === "" ? { state, place } : entry().list;
  history.replaceState({ ...entry(), place } satisfies Entry, "");
  history.pushState({ list: staysInView ? list : undefined } satisfies Entry, "", viewStateUrl(to));
  viewState.value = parseViewState(location.search);
  goToPlace(at);
}

/** Leaves a details screen for its list, with the filter and the place that the list had. */
export function returnToList(): void {
  const { list } = entry();
  navigate(list?.state ?? { view: viewState.value.view }, list?.place);
}

/**
 * Updates part of the view state. With `replaces`, no history entry is added: use it for state that
 * changes on every keystroke.
 */
export function updateViewState(parts: Readonly<Record<string, string>>, replaces = false): void {
  const address = viewStateUrl({ ...viewState.value, ...parts });
  const kept: Entry = { list: entry().list };
  if (replaces) history.replaceState(kept, "", address);
  else history.pushState(kept, "", address);
  viewState.value = parseViewState(location.search);
}

/** Keeps the view state in sync with the browser's back and forward buttons. */
export function listenToHistory(): void {
  addEventListener("popstate", () => {
    viewState.value = parseViewState(location.search);
    const { place } = entry();
    if (place !== undefined) goToPlace(place);
  });
}
