/** Git for Windows checks files out with CRLF, which changes no document. */
import { Content } from "./content.ts";

/** Returns a file as it is, and with LF and with CRLF line ends if those differ from it. */
export function lineEndForms(content: Content): Content[] {
  const text = content.text() ?? "";
  const others = ["\n", "\r\n"].map((end) => text.replace(/\r?\n/g, end));
  return [content, ...others.filter((each) => each !== text).map(Content.ofText)];
}

/** Returns the form of a file that has this digest, if there is one. */
export function withDigest(content: Content, sha256: string | undefined): Content | undefined {
  if (sha256 === undefined) return undefined;
  if (content.sha256 === sha256) return content;
  return lineEndForms(content).find((form) => form.sha256 === sha256);
}
