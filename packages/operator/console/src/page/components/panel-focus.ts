import { useEffect, useRef } from "preact/hooks";

/** Returns a ref for a side panel. Keyboard focus moves into the panel, and back when it closes. */
export function usePanelFocus(): { current: HTMLElement | null } {
  const panel = useRef<HTMLElement>(null);
  useEffect(() => {
    const before = document.activeElement;
    panel.current?.focus({ preventScroll: true });
    return () => {
      if (before instanceof HTMLElement && before.isConnected)
        before.focus({ preventScroll: true });
    };
  }, []);
  return panel;
}
