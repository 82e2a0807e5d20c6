import { useState } from "preact/hooks";
import { link } from "../client.ts";

const FEEDBACK_MS = 1_600;
const NAME = "ringwall";

/** Quotes a shell argument if necessary. */
export function shellQuote(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** Returns a function that copies `text` to the clipboard, and a short-lived report of the result. */
export function useCopy(text: string): {
  readonly feedback: string;
  readonly copy: () => Promise<void>;
} {
  const [feedback, setFeedback] = useState("");
  const copy = async () => {
    const isCopied = await navigator.clipboard.writeText(text).then(
      () => true,
      () => false,
    );
    setFeedback(isCopied ? "Copied" : "Copy failed");
    setTimeout(() => setFeedback(""), FEEDBACK_MS);
  };
  return { feedback, copy };
}

interface CommandProps {
  /** The CLI arguments, without the leading `ringwall`. */
  readonly command: string;
  /** Text to show instead of the command, where several buttons appear together. */
  readonly label?: string;
}

/** A button that copies a CLI command to the clipboard. */
export function Command({ command, label }: CommandProps) {
  const beginning = link.value?.ringwall ?? NAME;
  // The prefix is `npx ringwall` in a checkout. Its connection flags are shown only on wide
  // screens.
  const end = beginning.indexOf(NAME) + NAME.length;
  const text = `${beginning} ${command}`;
  const { feedback, copy } = useCopy(text);
  return (
    <button type="button" class="command" onClick={copy} title={text} data-command={text}>
      {label === undefined ? (
        <code>
          {beginning.slice(0, end)}
          <span class="wide">{beginning.slice(end)}</span> {command}
        </code>
      ) : (
        <span>{label}</span>
      )}
      <span class="copy" role="status">
        {feedback || "Copy"}
      </span>
    </button>
  );
}
