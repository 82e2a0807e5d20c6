import type { Task } from "@ringwall/actor";
import {
  endedRuleFindings,
  FleetTooLargeError,
  surelyPassesTests,
  testDeadlineFindings,
  testFindings,
} from "@ringwall/analysis";
import { ApiFailure } from "@ringwall/bus";
import type { Admission, HeadTree, ProposedChange } from "@ringwall/config-tree";
import { type Configuration, type Finding, hasErrors } from "@ringwall/policy";
import type { CommitResponse } from "@ringwall/wire";
import type { Fleet } from "../fleet.ts";
import { rejected } from "./commit-responses.ts";
import { isQuarantineRuleset } from "./quarantine/head-documents.ts";
import { RenderCheck } from "./render-check.ts";

/** The empty configuration, in effect before the first commit. */
export const EMPTY_CONFIGURATION: Configuration = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [],
};

/** The result of admission and connection tests for a tree. */
export type TreeValidation =
  | { readonly kind: "rejected"; readonly response: CommitResponse }
  | {
      readonly kind: "admitted";
      readonly configuration: Configuration;
      readonly warnings: readonly Finding[];
      /** The reason given for overriding failed tests. Empty if no test failed. */
      readonly override: string;
    };

interface TreeCheckDeps {
  readonly admission: Admission;
  readonly fleet: Fleet;
  readonly head: HeadTree;
}

/** Decides whether the tree that a commit results in may come into force. */
export class TreeCheck {
  readonly #deps: TreeCheckDeps;
  readonly #renderCheck: RenderCheck;

  constructor(deps: TreeCheckDeps) {
    this.#deps = deps;
    this.#renderCheck = new RenderCheck(deps.fleet);
  }

  /**
   * Admits the tree, checks the render limits and runs its connection tests for the current fleet.
   * `override` lets a failed test pass, but never an exceeded limit. If the commit `restores` an
   * earlier tree, admission rules that apply only to new files produce warnings instead of errors.
   */
  *validate(
    { files, change, isQuarantine }: ProposedChange,
    override: string,
    restores: boolean,
  ): Task<TreeValidation> {
    const { admission, fleet } = this.#deps;
    const head = this.#deps.head.configuration;
    const result = yield* admission.check(files, restores ? [] : change.puts, head);
    if (result.kind === "unreadable") {
      throw new ApiFailure("unavailable", `the tree can't be read: ${result.detail}`);
    }
    if (result.kind === "refused") return { kind: "rejected", response: rejected(result.findings) };
    const { configuration } = result;
    const mustFit = !restores && change.puts.length + change.deletes.length > 0;
    const oversized = mustFit
      ? yield* this.#renderCheck.findings(result, head ?? EMPTY_CONFIGURATION, isQuarantine)
      : [];
    const { nowMs } = fleet;
    const ended = endedRuleFindings(result, nowMs, head ?? EMPTY_CONFIGURATION);
    const warnings = [...oversized, ...result.warnings, ...ended];
    if (hasErrors(oversized)) return { kind: "rejected", response: rejected(warnings) };
    const hasTests = (configuration.connectionTests ?? []).length > 0;
    const broken = hasTests
      ? runTests(
          isQuarantine || restores,
          { ...result, configuration: yield* fleet.merge(configuration, nowMs) },
          yield* fleet.members(),
          yield* fleet.merge(head ?? EMPTY_CONFIGURATION, nowMs),
        )
      : [];
    // A quarantine is meant to break the tests that want connections to pass. Its release is not.
    const isolates = isQuarantine && change.puts.some(({ path }) => isQuarantineRuleset(path));
    if (hasErrors(broken) && override === "" && !isolates) {
      return { kind: "rejected", response: rejected([...broken, ...warnings]) };
    }
    return {
      kind: "admitted",
      configuration,
      warnings: [...warnings, ...broken.map(asWarning)],
      override: hasErrors(broken) ? override : "",
    };
  }
}

/** Turns an error into a warning. */
export function asWarning(finding: Finding): Finding {
  return { ...finding, warning: true };
}

/** Runs a tree's connection tests. Throws ApiFailure `too_large`, unless `mustPass` is set. */
function runTests(
  mustPass: boolean,
  ...given: Parameters<typeof testFindings>
): readonly Finding[] {
  const [tree, workloads] = given;
  try {
    const failed = surelyPassesTests(tree.configuration, workloads) ? [] : testFindings(...given);
    return [...failed, ...testDeadlineFindings(tree, workloads)];
  } catch (error) {
    if (!(error instanceof FleetTooLargeError)) throw error;
    const message = `connection tests can't run: ${error.message}`;
    if (mustPass) return [{ path: "", rule: "limit", message, warning: true }];
    throw new ApiFailure("too_large", message);
  }
}
