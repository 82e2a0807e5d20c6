import { create } from "@bufbuild/protobuf";
import { AgentError } from "@ringwall/basics";
import { type InventoryReport, InventoryReportSchema } from "@ringwall/wire";

/** Maximum size of an annotations file. */
export const ANNOTATIONS_LIMIT_BYTES = 256 * 1024;

/** What a host reports about itself. It has no labels, because labels never come from an agent. */
export interface HostInventory {
  /** IP addresses, with or without a prefix length. */
  readonly addresses?: readonly string[];
  /** Keys of the services that the host provides. */
  readonly services?: readonly string[];
  readonly annotations?: Readonly<Record<string, string>>;
  /** Keys of the services that the host calls. */
  readonly outbounds?: readonly string[];
  readonly attributes?: Readonly<Record<string, string>>;
  /** Default false. */
  readonly draining?: boolean;
  /** The result of the health check, if there is one. */
  readonly check?: { readonly passing: string[]; readonly failure: string } | undefined;
  /** Asks the gateway to confirm that callers have the routes that follow from this inventory. */
  readonly confirmId?: number | undefined;
}

/** Builds an inventory report, with defaults for missing fields. */
export function inventoryReport(parts: HostInventory): InventoryReport {
  return create(InventoryReportSchema, {
    addresses: [...(parts.addresses ?? [])],
    services: [...(parts.services ?? [])],
    annotations: { ...parts.annotations },
    outbounds: [...(parts.outbounds ?? [])],
    attributes: { ...parts.attributes },
    draining: parts.draining ?? false,
    ...(parts.check && { check: parts.check }),
    ...(parts.confirmId !== undefined && { confirmId: BigInt(parts.confirmId) }),
  });
}

/**
 * Reads annotations: a JSON object of strings, or lines `key="value"` as Kubernetes' downward API
 * writes them (the value in quotes with JSON escapes, or bare). Empty lines and lines that begin
 * with `#` are skipped. Throws AgentError `annotations-invalid`.
 */
export function parseAnnotations(text: string): Readonly<Record<string, string>> {
  const bytes = Buffer.byteLength(text, "utf8");
  if (bytes > ANNOTATIONS_LIMIT_BYTES) {
    throw invalid(`annotations have ${bytes} bytes; the limit is ${ANNOTATIONS_LIMIT_BYTES}`);
  }
  return text.trimStart().startsWith("{") ? parseJson(text) : parseLines(text);
}

function parseJson(text: string): Readonly<Record<string, string>> {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (thrown) {
    throw invalid(`annotations are not JSON: ${String(thrown)}`);
  }
  const annotations: Record<string, string> = {};
  // Text that begins with a brace parses to an object or not at all.
  for (const [key, entry] of Object.entries(value as object)) {
    if (typeof entry !== "string") {
      throw invalid(`annotation "${key}" is a ${typeof entry}; write it as a string`);
    }
    annotations[key] = entry;
  }
  return annotations;
}

function parseLines(text: string): Readonly<Record<string, string>> {
  const annotations: Record<string, string> = {};
  text.split("\n").forEach((raw, index) => {
    const line = raw.trim();
    if (line === "" || line.startsWith("#")) return;
    const cut = line.indexOf("=");
    if (cut <= 0) throw invalid(`line ${index + 1} of the annotations is not key=value`);
    annotations[line.slice(0, cut).trim()] = unquote(line.slice(cut + 1).trim(), index + 1);
  });
  return annotations;
}

function unquote(value: string, line: number): string {
  if (!value.startsWith('"')) return value;
  try {
    return String(JSON.parse(value));
  } catch {
    throw invalid(`line ${line} of the annotations has an unclosed quote or an invalid escape`);
  }
}

function invalid(message: string): AgentError {
  return new AgentError("annotations-invalid", message);
}
