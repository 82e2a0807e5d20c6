import {
  navigate,
  returnToList,
  subjectOf,
  updateViewState,
  VIEWS,
  viewState,
} from "./view-state.ts";

/** URL parameters that Escape clears, innermost first. */
const CLOSED_BY_ESCAPE = ["row", "from", "group"] as const;

/** Global keyboard shortcuts. */
export const SHORTCUTS: readonly (readonly [key: string, does: string])[] = [
  [`1 – ${VIEWS.length}`, "go to a screen"],
  ["/", "filter"],
  ["↑ ↓ ← →", "move in lists and in the matrix"],
  ["Enter", "open"],
  ["Escape", "close, or clear the filter"],
  ["?", "show this list"],
];

/** Installs the global keyboard shortcuts. `showKeys` opens the help dialog. */
export function installShortcuts(showKeys: () => void): void {
  addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (isTyping(event.target)) {
      // The first Escape leaves the field; the next one closes the open panel.
      if (event.key === "Escape") event.target.blur();
      return;
    }
    const view = VIEWS[Number(event.key) - 1];
    if (view !== undefined) navigate({ view });
    else if (event.key === "/") focusFilter();
    else if (event.key === "?") showKeys();
    else if (event.key === "Escape" && document.querySelector("dialog[open]") === null)
      closeInnermost();
    else return;
    event.preventDefault();
  });
}

function isTyping(target: EventTarget | null): target is HTMLElement {
  return target instanceof HTMLElement && target.matches("input, select, textarea");
}

function focusFilter(): void {
  const field = document.querySelector<HTMLInputElement>("input[data-first]");
  field?.focus();
  field?.select();
}

function closeInnermost(): void {
  const open = CLOSED_BY_ESCAPE.find((key) => (viewState.value[key] ?? "") !== "");
  if (open !== undefined) updateViewState({ [open]: "", ...(open === "from" && { to: "" }) });
  else if (subjectOf(viewState.value) !== "") returnToList();
}
