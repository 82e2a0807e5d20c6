import { useRef } from "preact/hooks";

interface FilterFieldProps {
  readonly label: string;
  readonly value: string;
  readonly placeholder: string;
  readonly problem?: string;
  /** True for the field that the `/` shortcut focuses. */
  readonly isFirst?: boolean;
  readonly onInput: (text: string) => void;
  /** Called on ArrowDown, to move focus to the list below. */
  readonly onDown?: () => void;
}

/** An input for a workload filter, in the same syntax as the CLI. */
export function FilterField(props: FilterFieldProps) {
  const { label, value, placeholder, problem = "", isFirst, onInput, onDown } = props;
  const field = useRef<HTMLInputElement>(null);
  const press = (event: KeyboardEvent) => {
    if (event.key === "Escape") {
      if (value !== "") onInput("");
      field.current?.blur();
      event.stopPropagation();
    }
    if (event.key === "ArrowDown" && onDown !== undefined) {
      event.preventDefault();
      onDown();
    }
  };
  return (
    <label class="filter">
      <span class="caption">{label}</span>
      <input
        ref={field}
        type="search"
        value={value}
        placeholder={placeholder}
        spellcheck={false}
        autocomplete="off"
        autocapitalize="off"
        data-first={isFirst === true ? "" : undefined}
        aria-invalid={problem !== ""}
        onInput={(event) => onInput(event.currentTarget.value)}
        onKeyDown={press}
      />
      {isFirst === true && value === "" ? <span class="hint">/</span> : null}
      {problem === "" ? null : (
        <span class="caption wrong" role="status">
          {problem}
        </span>
      )}
    </label>
  );
}
