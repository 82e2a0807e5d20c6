import { OperatorError } from "@ringwall/basics";
import { type DocumentKind, readDocument, readPath } from "@ringwall/policy";
import { textOf } from "./bytes.ts";
import type { Put } from "./change.ts";
import type { Operator } from "./operator.ts";
import { listServicesWithRenderer } from "./services.ts";

/** The services that parse documents. */
const READERS: ReadonlySet<string> = new Set(["renderer", "version-keeper", "flow-keeper"]);

/** The kinds that have ports or prefixes. */
const KINDS: ReadonlySet<DocumentKind | undefined> = new Set<DocumentKind>([
  "Ruleset",
  "Service",
  "AddressGroup",
  "ConnectionTests",
]);

/**
 * Throws OperatorError `refused` if a document has a netmask, an address range or `6000:6010`, and
 * a service may be too old for it, or for a Containers document. Such a service would stop at the
 * commit, and render no later one.
 */
export async function refuseUnreadableForms(
  operator: Operator,
  puts: readonly Put[],
): Promise<void> {
  await refuseUnknownContainers(operator, puts);
  const found = findPastedForm(puts);
  if (found === undefined) return;
  const services = await listServicesWithRenderer(operator);
  const old = services?.find(
    ({ service, readsPastedForms }) => READERS.has(service) && !readsPastedForms,
  );
  if (services !== undefined && old === undefined) return;
  const reason = old
    ? `${old.service} ${old.instance} is too old to read "${found.form}"`
    : `no renderer has confirmed that it can read "${found.form}"`;
  throw new OperatorError("refused", `${reason}; nothing was written`, {
    lines: [found.path],
    hint: `${old ? "finish the upgrade" : "start a renderer"}, or use forms such as 10.0.0.0/16 and 6000-6010`,
  });
}

/** Every service must know containers: an older registrar would drop them from their records. */
async function refuseUnknownContainers(operator: Operator, puts: readonly Put[]): Promise<void> {
  const found = puts.find(({ path }) => readPath(path)?.kind === "Containers");
  if (found === undefined) return;
  const services = await listServicesWithRenderer(operator);
  const old = services?.find(({ knowsContainers }) => !knowsContainers);
  if (services !== undefined && old === undefined) return;
  const reason = old
    ? `${old.service} ${old.instance} is too old for Containers documents`
    : "no renderer has confirmed that it can read Containers documents";
  throw new OperatorError("refused", `${reason}; nothing was written`, {
    lines: [`${found.layer}/${found.path}`],
    hint: old ? "finish the upgrade" : "start a renderer",
  });
}

function findPastedForm(puts: readonly Put[]): { path: string; form: string } | undefined {
  for (const { layer, path, bytes } of puts) {
    if (!KINDS.has(readPath(path)?.kind)) continue;
    const form = readDocument(textOf(bytes), path).located?.pastedForm;
    if (form !== undefined) return { path: `${layer}/${path}`, form };
  }
  return undefined;
}
