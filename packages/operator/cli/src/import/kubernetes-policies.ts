import { abbreviateList, type FindingLine, OperatorError } from "@ringwall/basics";
import type { DeclaredRepo } from "@ringwall/changes";
import { type Dependency, kubernetesRulesets } from "@ringwall/kubernetes/policies";
import { rulesetDocument, rulesetText } from "@ringwall/policy";
import { addDocuments, rulesetDocuments, writtenLines } from "../declared/add-documents.ts";
import { verbatim } from "../output/out.ts";
import type { Session } from "../session.ts";

const INPUT_HINT = "write the input with: kubectl get ns,pods,netpol -A -o json";

/** The changes that make the printed rulesets outdated. */
const TRIGGERS: readonly (readonly [Dependency, string])[] = [
  ["namespaces", "a namespace is added or relabelled"],
  ["named-ports", "a port name gets a new number"],
  ["pod-addresses", "a pod with a named port gets a new address"],
  ["pod-labels", "a pod with too many labels is added or relabelled"],
];

/** The most names that one message lists. */
const NAMES_SHOWN = 3;

interface PolicyOptions {
  readonly strict: boolean;
  /** Takes the rulesets in place of standard output. */
  readonly repo: DeclaredRepo | undefined;
  readonly replace: boolean;
}

/**
 * Prints the rulesets for the network policies in `document`. Throws OperatorError `invalid` if
 * namespaces are missing, or if `strict` is set and the translation is not exact.
 */
export async function printPolicies(
  session: Session,
  document: unknown,
  { strict, repo, replace }: PolicyOptions,
): Promise<void> {
  const { out } = session;
  const { rulesets, policies, problems, dependencies, missingNamespaces } =
    kubernetesRulesets(document);
  if (missingNamespaces.length > 0) {
    const message =
      "a policy selects namespaces by label, but the input lacks these namespaces: " +
      abbreviateList(missingNamespaces, NAMES_SHOWN);
    throw new OperatorError("invalid", message, { hint: INPUT_HINT });
  }
  const findings = problems.map(
    ({ object, code, message }): FindingLine => ({
      file: "",
      line: 0,
      path: object,
      rule: code,
      message,
      warning: !strict,
    }),
  );
  if (strict && findings.length > 0) {
    throw new OperatorError("invalid", "the policies cannot be translated exactly", { findings });
  }
  for (const { path, message } of findings) out.warn(`${path}: ${message}`);
  if (policies === 0) {
    out.warn(`the input has no network policies, so all pods are open; ${INPUT_HINT}`);
  }
  const repeatWhen = [
    "a policy is added, changed or deleted",
    ...TRIGGERS.flatMap(([dependency, trigger]) => {
      const titles = dependencies[dependency];
      return titles === undefined ? [] : [`${trigger} (${abbreviateList(titles, NAMES_SHOWN)})`];
    }),
  ];
  const written =
    repo &&
    (await addDocuments(
      session,
      repo,
      rulesetDocuments(rulesets, (each) => rulesetText([each])),
      replace,
    ));
  out.result(
    {
      rulesets: rulesets.map((each) => rulesetDocument(each)),
      findings,
      repeatWhen,
      ...(written && { written }),
    },
    () => (written ? writtenLines(written) : verbatim(rulesetText(rulesets))),
  );
  out.note("These rulesets take effect on pods in the mode enforced whose node runs an agent.");
  if (written)
    out.note("An import removes no file: delete the rulesets of deleted policies yourself.");
  out.note("Repeat the import when:");
  for (const trigger of repeatWhen) out.note(`  - ${trigger}`);
}
