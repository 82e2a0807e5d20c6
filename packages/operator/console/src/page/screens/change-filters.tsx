import type { ChangeFilter } from "../../shared/changes.ts";
import { FilterField } from "../components/filter-field.tsx";
import { updateViewState } from "../view-state.ts";

const PRESETS: readonly string[] = ["1h", "12h", "24h", "7d", "30d"];
const CUSTOM = "custom";
const MINUTE_MS = 60_000;

function setFilter(parts: Partial<ChangeFilter>): void {
  updateViewState(parts, true);
}

/** The time range, author and workload of the Changes screen. */
export function ChangeFilters({ filter }: { readonly filter: ChangeFilter }) {
  const { since, until, author, workload } = filter;
  const isPreset = until === "" && (since === "" || PRESETS.includes(since));
  return (
    <div class="change-filters">
      <label class="filter">
        <span class="caption">Time range</span>
        <select
          value={isPreset ? since : CUSTOM}
          onChange={(event) => setFilter({ since: event.currentTarget.value, until: "" })}
        >
          <option value="">all time</option>
          {PRESETS.map((each) => (
            <option key={each} value={each}>
              last {each}
            </option>
          ))}
          {isPreset ? null : (
            <option value={CUSTOM} disabled={true}>
              {since || "start"} to {until || "now"}
            </option>
          )}
        </select>
      </label>
      <TimeField label="From" value={since} onChange={(text) => setFilter({ since: text })} />
      <TimeField label="Before" value={until} onChange={(text) => setFilter({ until: text })} />
      <FilterField
        label="Workload"
        value={workload}
        placeholder="id or address"
        isFirst={true}
        onInput={(text) => setFilter({ workload: text })}
      />
      {workload.trim() === "" ? (
        <FilterField
          label="Author"
          value={author}
          placeholder="anyone"
          onInput={(text) => setFilter({ author: text })}
        />
      ) : null}
    </div>
  );
}

interface TimeFieldProps {
  readonly label: string;
  readonly value: string;
  readonly onChange: (text: string) => void;
}

/** Edits a time in the browser's time zone. The URL has it in UTC, so a link means the same to all. */
function TimeField({ label, value, onChange }: TimeFieldProps) {
  const change = ({ value: local, validity }: HTMLInputElement): void => {
    // A half-typed time must not clear the field.
    if (validity.badInput) return;
    const time = new Date(local);
    onChange(Number.isNaN(time.getTime()) ? "" : `${time.toISOString().slice(0, 16)}Z`);
  };
  return (
    <label class="filter exact">
      <span class="caption">{label} (local time)</span>
      <input
        type="datetime-local"
        max="9999-12-30T00:00"
        value={localText(value)}
        onChange={(event) => change(event.currentTarget)}
      />
    </label>
  );
}

function localText(utc: string): string {
  const time = new Date(utc.endsWith("Z") ? utc : Number.NaN);
  if (Number.isNaN(time.getTime())) return "";
  return new Date(time.getTime() - time.getTimezoneOffset() * MINUTE_MS).toISOString().slice(0, 16);
}
