import { isMapping, unknownKeys } from "@ringwall/text-formats";
import { DeclaredError } from "../errors.ts";
import { LIMITS } from "../limits.ts";
import { foldCase } from "../lints/names.ts";
import { Content } from "../tree/content.ts";
import { compareBytes, relPathProblem, sortPaths } from "../tree/path.ts";

/** Records the files that an apply wrote. A later apply may delete only these files. */
export interface Ledger {
  readonly gateway: string;
  /** The environment. */
  readonly mode: string;
  readonly renderSha256: string;
  /** Identifies the apply. For a control plane, it is the id of the preceding commit. */
  readonly runId: string;
  /** In byte order. `<module>/<type>/…`, or `<layer>/<module>/<type>/…` where layers are kept. */
  readonly files: readonly string[];
}

const KEYS = ["schema_version", "gateway", "mode", "render_sha256", "run_id", "files"] as const;
const MIN_COMPONENTS = 3;
const DIGEST = /^[0-9a-f]{64}$/;
const RUN = /^[A-Za-z0-9_-]{1,128}$/;

/** Serializes a ledger. Throws DeclaredError `ledger` if its file list or size is invalid. */
export function writeLedger(ledger: Ledger): Content {
  const files = sortPaths([...ledger.files]);
  checkFiles(files);
  const text = JSON.stringify({
    schema_version: 1,
    gateway: ledger.gateway,
    mode: ledger.mode,
    render_sha256: ledger.renderSha256,
    run_id: ledger.runId,
    files,
  });
  const content = Content.ofText(`${text}\n`);
  checkSize(content);
  return content;
}

/**
 * Parses a ledger, the record of the files that the last apply wrote. Throws DeclaredError `ledger`
 * if it is malformed or too large.
 */
export function readLedger(content: Content): Ledger {
  checkSize(content);
  let read: unknown;
  try {
    read = JSON.parse(content.text() ?? "");
  } catch {
    throw new DeclaredError("ledger", "the ledger of applied files is not valid JSON");
  }
  if (!isMapping(read)) {
    throw new DeclaredError("ledger", "the ledger of applied files is not a JSON object");
  }
  const [unknown] = unknownKeys(read, KEYS);
  if (unknown !== undefined)
    throw new DeclaredError(
      "ledger",
      `the ledger of applied files has an unknown key "${unknown}"`,
    );
  const { schema_version, gateway, mode, render_sha256, run_id, files } = read;
  if (schema_version !== 1) throw new DeclaredError("ledger", "schema_version must be 1");
  const ledger = {
    gateway: matching("gateway", gateway, /^.{1,255}$/),
    mode: matching("mode", mode, /^.{1,255}$/),
    renderSha256: matching("render_sha256", render_sha256, DIGEST),
    runId: matching("run_id", run_id, RUN),
    files: fileNames(files),
  };
  checkFiles(ledger.files);
  return ledger;
}

function matching(key: string, value: unknown, form: RegExp): string {
  if (typeof value === "string" && form.test(value)) return value;
  throw new DeclaredError("ledger", `${key} must match ${form.source}`);
}

function fileNames(value: unknown): string[] {
  if (!Array.isArray(value)) throw new DeclaredError("ledger", "files must be a list");
  return value.map((each: unknown) => {
    if (typeof each === "string") return each;
    throw new DeclaredError("ledger", "files must be a list of paths");
  });
}

function checkSize({ size }: Content): void {
  if (size <= LIMITS.ledgerBytes) return;
  throw new DeclaredError(
    "ledger",
    `the ledger has ${size} bytes, at most ${LIMITS.ledgerBytes} are allowed`,
  );
}

function checkFiles(files: readonly string[]): void {
  if (files.length > LIMITS.files) {
    const message = `the ledger has ${files.length} files, at most ${LIMITS.files} are allowed`;
    throw new DeclaredError("ledger", message);
  }
  const folded = new Map<string, string>();
  files.forEach((path, index) => {
    const problem = relPathProblem(path);
    if (problem !== undefined) throw new DeclaredError("ledger", `file "${path}": ${problem}`);
    if (path.split("/").length < MIN_COMPONENTS) {
      const message = `file "${path}" has fewer than ${MIN_COMPONENTS} components`;
      throw new DeclaredError("ledger", message);
    }
    const before = files[index - 1];
    if (before !== undefined && compareBytes(before, path) >= 0) {
      const message = `file "${path}" is listed after "${before}"; files must be sorted and unique`;
      throw new DeclaredError("ledger", message);
    }
    const twin = folded.get(foldCase(path));
    if (twin !== undefined) {
      throw new DeclaredError("ledger", `files "${twin}" and "${path}" differ only in case`);
    }
    folded.set(foldCase(path), path);
  });
}
