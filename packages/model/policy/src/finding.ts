import { compareBytes } from "@ringwall/byte-order";

/** Machine-readable finding codes. They are stable and must never be renamed. */
export type FindingRule =
  // Reading a document.
  | "yaml"
  | "document-size"
  | "document-depth"
  | "document-count"
  | "kind"
  | "key-unknown"
  | "key-duplicate"
  | "key-required"
  | "type"
  | "selector-syntax"
  // Tree layout.
  | "path"
  | "path-kind"
  // Admission.
  | "direction-outbound"
  | "direction-required"
  | "direction"
  | "selector-empty"
  | "selector-size"
  | "label-key"
  | "label-value"
  | "label-key-required"
  | "label-values-required"
  | "label-key-duplicate"
  | "port-range"
  | "port-spec"
  | "ports-empty"
  | "ports-on-portless-protocol"
  | "protocol"
  | "icmp-type"
  | "tier"
  | "priority"
  | "action"
  | "except"
  | "domain"
  | "interface"
  | "expires"
  | "grant"
  | "selector-negative"
  | "cidr"
  | "cidr-host-bits"
  | "service-unknown"
  | "address-group-unknown"
  | "peer-shape"
  | "peers-required"
  | "services-required"
  | "entries-required"
  | "cidrs-required"
  | "name-required"
  | "name"
  | "duplicate-name"
  | "id"
  | "rule-id-duplicate"
  | "in-use"
  | "limit"
  // Traffic routes.
  | "need-one"
  | "need-tag"
  | "no-service"
  | "only-service"
  | "tag-forbidden"
  | "empty"
  | "weight-zero"
  | "fallback-weight"
  | "fallback-order"
  | "fallback-unreachable"
  | "weight"
  | "cluster-ip"
  | "single-endpoint"
  // Inventory.
  | "inventory-shape"
  | "workload-id"
  | "workload-duplicate"
  | "mode"
  | "service-key"
  // Containers.
  | "project"
  | "namespace"
  // Alert sinks.
  | "url"
  | "format"
  | "events"
  | "event-unknown"
  // Connection tests.
  | "test-party"
  | "interfaces-guest"
  | "test-ports"
  | "test-empty"
  | "test-failed"
  // Rule order.
  | "rule-shadowed"
  | "rule-ended"
  | "test-expires"
  | "fallback-open"
  // Observed flows.
  | "flow-denied"
  | "flow-unknown"
  // A label or mode that was changed outside a file.
  | "live-edit"
  // A commit that awaits confirmation.
  | "rollback-keeps"
  // Needs the registry.
  | "kubernetes-policies"
  | "selector-unmatched";

/** A validation error or warning about a document or configuration. */
export interface Finding {
  /** The file that the finding refers to, if any. */
  readonly file?: string;
  /** Line in that file, from 1; absent when unknown. */
  readonly line?: number;
  /** Where in the document, for example `rules[0].peers[1].cidr`. */
  readonly path: string;
  readonly rule: FindingRule;
  /** What is wrong and what to do. */
  readonly message: string;
  /** True for a warning, which does not cause a rejection. */
  readonly warning?: true;
}

/** Returns a copy of the findings, sorted by file, path and rule. */
export function sortFindings(findings: readonly Finding[]): Finding[] {
  return [...findings].sort(
    (a, b) =>
      compareBytes(a.file ?? "", b.file ?? "") ||
      compareBytes(a.path, b.path) ||
      compareBytes(a.rule, b.rule),
  );
}

/** True if any finding is an error and not just a warning. */
export function hasErrors(findings: readonly Finding[]): boolean {
  return findings.some((finding) => finding.warning !== true);
}

/** Checks that existing trees may predate. They are errors only in newly written files. */
const FOR_NEW_FILES: ReadonlySet<FindingRule> = new Set([
  "cidr-host-bits",
  "event-unknown",
  "grant",
  "ports-empty",
  "selector-size",
]);

/**
 * Downgrades `FOR_NEW_FILES` findings to warnings unless their file is in `written` (as
 * `<layer>/<path>`). A file that predates such a check therefore blocks neither its tree nor
 * changes to other files.
 */
export function downgradeUnlessWritten(
  findings: readonly Finding[],
  written: ReadonlySet<string> = new Set(),
): Finding[] {
  return findings.map((finding) =>
    FOR_NEW_FILES.has(finding.rule) && !written.has(finding.file ?? "")
      ? { ...finding, warning: true }
      : finding,
  );
}
