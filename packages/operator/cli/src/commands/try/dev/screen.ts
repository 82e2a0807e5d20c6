import type { WorkloadView } from "@ringwall/client";
import { escapeTerminalLine } from "../../../output/escape.ts";
import { labelText } from "../../../output/labels.ts";
import { modeCell, notEnforcingSummary } from "../../../output/not-enforcing.ts";
import type { Out } from "../../../output/out.ts";
import { paintState } from "../../../output/states.ts";
import { truncate } from "../../../output/table.ts";
import { labelsOf, reasonOf, versionText } from "../../../output/workload-table.ts";

const UP = (lines: number) => (lines === 0 ? "" : `\u001b[${lines}A`);
const CLEAR_LINE = "\u001b[2K";
const CLEAR_BELOW = "\u001b[J";
const WRAP_OFF = "\u001b[?7l";
const WRAP_ON = "\u001b[?7h";
const EVENTS_SHOWN = 5;
const MIN_ROWS = 12;

/** Contents of the live screen. */
export interface ScreenState {
  /** Lines above the table. */
  readonly heading: readonly string[];
  readonly workloads: readonly WorkloadView[];
  /** Lines below the table, for example commands to try. */
  readonly footer: readonly string[];
}

/** A terminal view that redraws in place. Messages go to its list of recent events. */
export class LiveScreen {
  readonly #out: Out;
  readonly #rows: () => number;
  #drawn = 0;
  #frame = "";
  #events: string[] = [];
  #last: ScreenState | undefined;

  constructor(out: Out, rows: () => number) {
    this.#out = out;
    this.#rows = rows;
  }

  /** Draws the state over the previous frame. */
  show(state: ScreenState): void {
    this.#last = state;
    const lines = this.#compose(state);
    const frame = lines.join("\n");
    if (frame === this.#frame) return;
    this.#frame = frame;
    const body = lines.map((line) => `${CLEAR_LINE}${escapeTerminalLine(line)}\n`).join("");
    this.#out.raw(`${WRAP_OFF}${UP(this.#drawn)}\r${body}${CLEAR_BELOW}${WRAP_ON}`);
    this.#drawn = lines.length;
  }

  /** Adds a line to the events. */
  addEvent(text: string): void {
    this.#events = [...this.#events, text].slice(-EVENTS_SHOWN);
    if (this.#last !== undefined) this.show(this.#last);
  }

  /** Leaves the last frame on screen, so later output appears below it. */
  close(): void {
    this.#drawn = 0;
    this.#frame = "";
    this.#last = undefined;
  }

  #compose({ heading, workloads, footer }: ScreenState): string[] {
    const above = [...heading, ...notEnforcingSummary(this.#out, workloads), ""];
    const { paint } = this.#out;
    const rows = Math.max(MIN_ROWS, this.#rows() - 1);
    const table = devTable(this.#out, workloads);
    const events =
      this.#events.length === 0
        ? []
        : ["", paint.dim("recent changes"), ...this.#events.map((event) => `  ${event}`)];
    const around = [[...events, ...footer], [...footer], []].find(
      (below) => below.length + table.length + above.length <= rows,
    );
    if (around !== undefined) return [...above, ...table, ...around];
    const most = rows - above.length - 1;
    const more = paint.dim(`… ${table.length - most} more: ringwall get workloads`);
    return [...above, ...(table.length > most ? [...table.slice(0, most), more] : table)];
  }
}

/** Formats the workload table of `ringwall dev`. */
export function devTable(out: Out, workloads: readonly WorkloadView[]): string[] {
  const { paint } = out;
  return out.table(
    [
      { title: "WORKLOAD", cell: (view: WorkloadView) => paint.bold(view.id) },
      { title: "LABELS", cell: (view) => labelText(labelsOf(view)), flexible: true },
      { title: "MODE", cell: (view) => modeCell(view, paint) },
      { title: "VERSION", cell: versionText, align: "right" },
      { title: "STATE", cell: (view) => paintState(view.state, paint) },
      { title: "", cell: (view) => truncate(reasonOf(view), 60) },
    ],
    workloads,
  );
}
