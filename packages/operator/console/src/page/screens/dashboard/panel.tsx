import type { ComponentChildren } from "preact";
import { type NamedFlow, SUMMARY_DAYS } from "../../../shared/dashboard.ts";
import { Command } from "../../components/command.tsx";
import { formatNumber } from "../../components/numbers.ts";
import { ViewLink } from "../../components/view-link.tsx";
import { updateViewState, viewState } from "../../view-state.ts";

/** Rows that a list shows until it is expanded. */
const ROWS_SHOWN = 8;

/** The window of the flow panels, as the CLI and the Flows screen write it. */
export const SINCE = `${SUMMARY_DAYS}d`;

interface PanelProps {
  /** The panel's CSS class. */
  readonly name: string;
  readonly title: string;
  readonly commands?: readonly string[];
  readonly control?: ComponentChildren;
  readonly children: ComponentChildren;
}

/** A card of the overview, with the commands that give the same answer. */
export function Panel({ name, title, commands = [], control, children }: PanelProps) {
  return (
    <section class={`card tile ${name}`}>
      <div class="head">
        <h2>{title}</h2>
        {control}
      </div>
      {children}
      {commands.map((command) => (
        <Command key={command} command={command} />
      ))}
    </section>
  );
}

interface ShortListProps<Row> {
  /** Identifies the list in the URL, which holds the expanded one. */
  readonly name: string;
  readonly rows: readonly Row[];
  /** Number of rows, including those that `rows` omits. */
  readonly total: number;
  readonly children: (row: Row) => ComponentChildren;
}

/** A list that shows its first rows, and the others on request. */
export function ShortList<Row>({ name, rows, total, children }: ShortListProps<Row>) {
  const isOpen = viewState.value.all === name;
  return (
    <>
      <ul class="rows">{(isOpen ? rows : rows.slice(0, ROWS_SHOWN)).map(children)}</ul>
      {isOpen && total > rows.length ? (
        <p class="caption">and {formatNumber(total - rows.length)} more</p>
      ) : null}
      {rows.length > ROWS_SHOWN ? (
        <button
          type="button"
          class="expand"
          aria-expanded={isOpen}
          onClick={() => updateViewState({ all: isOpen ? "" : name }, true)}
        >
          {isOpen ? "Show fewer" : `Show ${formatNumber(rows.length - ROWS_SHOWN)} more`}
        </button>
      ) : null}
    </>
  );
}

/** A link to one flow on the Flows screen. */
export function FlowLink({ flow }: { readonly flow: NamedFlow }) {
  const { from, to, port, workload, peer, isOutbound } = flow;
  const direction = isOutbound ? "outbound" : "";
  return (
    <ViewLink to={{ view: "flows", workload, peer, port, direction, since: SINCE }}>
      {from} → {to} <code>{port}</code>
    </ViewLink>
  );
}

/** A link that explains why a flow is denied, and how to allow it. */
export function ExplainLink({ flow: { from, to, port } }: { readonly flow: NamedFlow }) {
  return (
    <ViewLink class="explain-link" to={{ view: "ask", from, to, target: port }}>
      Explain
    </ViewLink>
  );
}
