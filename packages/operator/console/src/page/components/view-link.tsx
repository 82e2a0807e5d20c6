import type { ComponentChildren } from "preact";
import { navigate, type View, type ViewState, viewStateUrl } from "../view-state.ts";

type Target = Partial<ViewState> & { readonly view: View };

interface ViewLinkProps {
  readonly to: Target;
  readonly class?: string;
  readonly isCurrent?: boolean;
  readonly children: ComponentChildren;
}

/** An in-page navigation link. Its `href` also works in a new tab. */
export function ViewLink({ to, class: name, isCurrent, children }: ViewLinkProps) {
  const follow = (event: MouseEvent) => {
    if (event.metaKey || event.ctrlKey || event.shiftKey || event.button !== 0) return;
    event.preventDefault();
    navigate(to);
  };
  return (
    <a
      href={viewStateUrl(to)}
      class={name}
      onClick={follow}
      aria-current={isCurrent === true ? "page" : undefined}
    >
      {children}
    </a>
  );
}

/** A link to a workload's detail screen. */
export function WorkloadLink({ id }: { readonly id: string }) {
  return (
    <ViewLink to={{ view: "workloads", id }} class="workload">
      {id}
    </ViewLink>
  );
}

/** Returns a key handler that navigates to `to` when Enter is pressed on a focused row. */
export function opensOnEnter(to: Target): (event: KeyboardEvent) => void {
  return (event) => {
    if (event.key === "Enter" && event.target === event.currentTarget) navigate(to);
  };
}
