/** One YAML document of a file. */
export interface DocumentText {
  /** The document's text. For a file without document markers, this is the whole file. */
  readonly text: string;
  /** Number of lines before the document. Add it to a line of `text` to get the file's line. */
  readonly lineOffset: number;
}

const MARKER = /^---(?=[ \t\r\n]|$)/;
/** Other text after `...` stays in the document, so that the parser reports it. */
const END = /^\.\.\.(?:[ \t]+#|(?=[ \t\r\n]|$)\s*$)/;
const BLANK_OR_COMMENT = /^\s*(#[^\r\n]*)?[\r\n]*$/;
const DIRECTIVE = /^\ufeff?%/;

/**
 * Splits a YAML file at its document markers, dropping empty documents. No content line may begin
 * with a `---` or `...` marker (YAML 1.2.2, 9.1.2), so no parsing is needed and each document keeps
 * its exact bytes, including comments.
 */
export function splitDocuments(text: string): DocumentText[] {
  return [...eachDocument(text)];
}

/** Yields the documents of `splitDocuments` one at a time, without holding the file's lines. */
export function* eachDocument(text: string): Generator<DocumentText> {
  const lineEnd = text.includes("\n") ? "\n" : "\r";
  let start = 0;
  let lineOffset = 0;
  let hasContent = false;
  let hasDirective = false;
  for (let at = 0, index = 0; at < text.length; index += 1) {
    const end = text.indexOf(lineEnd, at) + 1 || text.length;
    const line = text.slice(at, end);
    const isMarker = MARKER.test(line);
    if (!hasContent && DIRECTIVE.test(line)) {
      hasDirective = true;
    } else if (isMarker && hasDirective && !hasContent) {
      // A directive such as `%YAML 1.1` and the marker after it are part of the document.
      hasContent = true;
    } else if (isMarker || END.test(line)) {
      hasDirective = false;
      if (hasContent) yield { text: text.slice(start, at), lineOffset };
      const rest = line.slice(3);
      hasContent = isMarker && !BLANK_OR_COMMENT.test(rest);
      start = hasContent ? end - rest.trimStart().length : end;
      lineOffset = hasContent ? index : index + 1;
    } else {
      hasContent ||= !BLANK_OR_COMMENT.test(line);
    }
    at = end;
  }
  if (hasContent) yield { text: text.slice(start), lineOffset };
}
