import {
  elementScroll,
  observeElementOffset,
  observeElementRect,
  Virtualizer,
} from "@tanstack/virtual-core";
import { useLayoutEffect, useMemo, useReducer, useRef } from "preact/hooks";
import { nextPosition } from "../grid-navigation.ts";

const OVERSCAN = 12;

/** A virtualized list: only the visible rows are in the DOM. */
export interface VirtualList {
  readonly scroller: (element: HTMLDivElement | null) => void;
  /** Indexes of the rows to show. */
  readonly items: readonly number[];
  readonly first: number;
  /** Heights in pixels of the unrendered rows above and below. */
  readonly before: number;
  readonly after: number;
  readonly setCount: (count: number) => void;
  readonly toTop: () => void;
  /** Arrows, page keys, Home and End move from row to row. */
  readonly press: (event: KeyboardEvent) => void;
}

function rowHeight(): number {
  const style = getComputedStyle(document.documentElement);
  return Number.parseFloat(style.getPropertyValue("--row")) || 36;
}

/** Creates a virtualized list. Rows must be `tr[data-index]` elements, `--row` pixels high. */
export function useVirtualList(): VirtualList {
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const scroller = useRef<HTMLDivElement | null>(null);
  const list = useMemo(
    () =>
      new Virtualizer<HTMLDivElement, Element>({
        count: 0,
        overscan: OVERSCAN,
        getScrollElement: () => scroller.current,
        estimateSize: rowHeight,
        scrollToFn: elementScroll,
        observeElementRect,
        observeElementOffset,
        onChange: () => redraw(undefined),
      }),
    [],
  );
  useLayoutEffect(() => list._didMount(), [list]);
  useLayoutEffect(() => list._willUpdate());
  const press = (event: KeyboardEvent) => {
    const row = event.target instanceof Element ? event.target.closest("tr") : null;
    const index = Number(row?.dataset.index ?? -1);
    const { count } = list.options;
    const place =
      event.key === "Home"
        ? 0
        : event.key === "End"
          ? count - 1
          : nextPosition(event.key, [index, 0], [count, 1])?.[0];
    if (row === null || place === undefined) return;
    event.preventDefault();
    list.scrollToIndex(place);
    focusSoon(scroller.current, place);
  };
  return {
    scroller: (element) => {
      scroller.current = element;
    },
    // These are getters because `setCount` may be called after this hook returns.
    get items() {
      return list.getVirtualItems().map(({ index }) => index);
    },
    get first() {
      return list.getVirtualItems()[0]?.index ?? 0;
    },
    get before() {
      return list.getVirtualItems()[0]?.start ?? 0;
    },
    get after() {
      return list.getTotalSize() - (list.getVirtualItems().at(-1)?.end ?? 0);
    },
    setCount: (count) => {
      if (count !== list.options.count) list.setOptions({ ...list.options, count });
    },
    toTop: () => scroller.current?.scrollTo(0, 0),
    press,
  };
}

/** Focuses a row once it is rendered, which can take a few frames after scrolling. */
function focusSoon(scroller: HTMLElement | null, index: number, frames = 10): void {
  const row = scroller?.querySelector<HTMLElement>(`tr[data-index="${index}"]`);
  if (row) row.focus({ preventScroll: true });
  else if (frames > 0) requestAnimationFrame(() => focusSoon(scroller, index, frames - 1));
}
