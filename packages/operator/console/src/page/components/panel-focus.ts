import { useEffect, useRef } from "preact/hooks";

/** Returns a ref for a side panel. Keyboard focus and the window move to the panel, and back when it closes. */
export function usePanelFocus(): { current: HTMLElement | null } {
  const panel = useRef<HTMLElement>(null);
  useEffect(() => {
    const before = document.activeElement;
    moveTo(panel.current);
    // The page's layout changes when the panel is gone. Another panel may have taken the focus by then.
    return () => {
      requestAnimationFrame(() => document.activeElement === document.body && moveTo(before));
    };
  }, []);
  return panel;
}

function moveTo(element: Element | null): void {
  if (!(element instanceof HTMLElement) || element === document.body) return;
  element.focus({ preventScroll: true });
  element.scrollIntoView({ block: "nearest", inline: "nearest" });
}
