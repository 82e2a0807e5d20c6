import { type FindingLine, OperatorError } from "@ringwall/basics";
import { formatFindingCounts } from "@ringwall/changes";
import { count, endedRuleFindings } from "@ringwall/client";
import { admitTree, PolicyTree } from "@ringwall/policy";
import { locateInRepo } from "../../../input/file-location.ts";
import { filesOf, type InputFile } from "../../../input/find-files.ts";
import { KubernetesManifests } from "../../../input/kubernetes-manifests.ts";
import { readSources } from "../../../input/read-sources.ts";
import { readStandardInput } from "../../../input/standard-input.ts";
import type { Session } from "../../../session.ts";
import { showWarnings } from "../../shared/commit-result.ts";

/** The control plane may have the document that such a finding misses. */
const OUTSIDE_REFERENCES = new Set(["service-unknown", "address-group-unknown"]);

/** Checks the documents in files and folders as `apply --file` would, as far as that needs no live tree. */
export async function lintFiles(session: Session, paths: readonly string[]): Promise<void> {
  const files: InputFile[] = [];
  const unread: FindingLine[] = [];
  for (const path of paths) {
    if (path === "-")
      files.push({ file: "stdin", bytes: await readStandardInput(session.context) });
    else
      files.push(...(await filesOf(path, (warning) => unread.push(warning), { needsKind: true })));
  }
  const environment =
    session.globals.environment ??
    files.flatMap(({ file }) => locateInRepo(file)?.environment ?? [])[0] ??
    "";
  const manifests = new KubernetesManifests("default");
  const sources = readSources(files, { layer: "core", environment, manifests });
  const tree = new PolicyTree();
  for (const { layer, path, bytes } of sources.puts)
    tree.put(layer, path, Buffer.from(bytes).toString());
  const parsed = tree.effective();
  // `readSources` has reported invalid deadlines.
  const invalid = admitTree(parsed).filter(({ rule }) => rule !== "expires");
  const ended = sources.findings.some(({ rule }) => rule === "expires")
    ? []
    : endedRuleFindings(parsed, Date.now());
  const admitted = [...invalid, ...ended].map(
    ({ file = "", line, path, rule, message, warning }) => {
      const origin = sources.origins.get(file);
      const isOutside = OUTSIDE_REFERENCES.has(rule);
      return {
        file: origin?.file ?? file,
        line: line === undefined ? 0 : line + (origin?.lineOffset ?? 0),
        path,
        rule,
        message: isOutside ? `${message}; it must be in the live configuration` : message,
        warning: warning === true || isOutside,
      };
    },
  );
  // Reading a document and admitting it report some of the same problems.
  const all = [...unread, ...sources.findings, ...manifests.findings, ...admitted];
  const findings = [...new Map(all.map((each) => [JSON.stringify(each), each])).values()];
  if (findings.some(({ warning }) => !warning))
    throw new OperatorError("invalid", formatFindingCounts(findings), { findings });
  showWarnings(session, findings);
  const documents = sources.puts.length + manifests.objects.length;
  if (documents === 0) {
    throw new OperatorError("usage", `no documents in ${paths.join(", ")}`, {
      hint: "pass YAML files or a folder of them; for other checks, see `ringwall lint --help`",
    });
  }
  session.out.result({ files: files.length, documents, findings }, () => [
    `${count(documents, "document")} in ${count(files.length, "file")}: no errors found`,
  ]);
}
