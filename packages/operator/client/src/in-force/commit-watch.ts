import { OperatorError } from "@ringwall/basics";
import type { CommitSummary, Inputs } from "@ringwall/wire";
import { commitsNewestFirst } from "../history/commits.ts";
import type { Operator } from "../operator.ts";
import { readConfigTree } from "../tree/config-tree.ts";
import { type ChangeProgress, type ChangeWatch, isInForce, RolloutReader } from "./change-watch.ts";
import { DocumentsWatch } from "./documents-watch.ts";
import { contentKey, type NamedDocuments } from "./find-lacking.ts";
import { type Lack, type Poll, Triage } from "./triage.ts";

/** How long connected workloads get to catch up, before the watch works out whether they lack documents. */
const PATIENCE_MS = 1000;
const ROLLBACK_CHECK_MS = 1000;
const COMMITS_PER_PAGE = 10;

/** What a command that commits waits for. */
export interface CommitTarget {
  /** The command's own commit, or the head if it has committed nothing. */
  readonly inputs: Inputs;
  readonly isOwnCommit: boolean;
  /** Undefined if only the commit matters. */
  readonly documents: NamedDocuments | undefined;
}

/**
 * Follows a commit, and then the documents that its command names, whichever commit wrote them. Throws
 * OperatorError `not-converged` once a rollback has changed those documents.
 */
export class CommitWatch implements ChangeWatch {
  readonly #operator: Operator;
  readonly #target: CommitTarget;
  readonly #rollout: RolloutReader;
  readonly #triage: Triage;
  readonly #documents: DocumentsWatch | undefined;
  #patientUntilMs: number | undefined;
  #checkedMs = 0;

  constructor(operator: Operator, target: CommitTarget) {
    const { inputs, isOwnCommit, documents } = target;
    this.#operator = operator;
    this.#target = target;
    this.#rollout = new RolloutReader(operator, { configSequence: inputs.configSequence });
    this.#triage = new Triage(operator);
    this.#documents = documents && new DocumentsWatch(operator, documents, !isOwnCommit);
  }

  async poll(poll: Poll): Promise<ChangeProgress> {
    const progress = await this.#read(poll);
    // This comes last, because a host acknowledges the rollback with a later version too.
    if (isInForce(progress) || poll.nowMs - this.#checkedMs > ROLLBACK_CHECK_MS) {
      await this.#refuseRolledBack();
      this.#checkedMs = poll.nowMs;
    }
    return progress;
  }

  async #read(poll: Poll): Promise<ChangeProgress> {
    const { missing, ...rollout } = await this.#rollout.read();
    if (!rollout.rendered) return { ...rollout, pending: [], unenforced: [] };
    const sort = (lacks: readonly Lack[]) =>
      this.#triage.sort(lacks, rollout.registryRevision, poll);
    // Someone else's commit may never converge, and need not.
    const own = { ...rollout, ...(await sort(this.#target.isOwnCommit ? missing : [])) };
    if (!isInForce(own) || this.#documents === undefined) return own;
    this.#patientUntilMs ??= poll.nowMs + PATIENCE_MS;
    const mayCatchUp = poll.isPatient && poll.nowMs < this.#patientUntilMs;
    const { pending, unenforced } = await this.#documents.lacking(mayCatchUp, sort);
    const earlier = { ...own, pending, isEarlier: true } as const;
    return this.#target.isOwnCommit ? earlier : { ...earlier, unenforced };
  }

  async #refuseRolledBack(): Promise<void> {
    const { inputs, isOwnCommit, documents } = this.#target;
    if (documents === undefined) return;
    const rollback = await this.#findRollback();
    if (rollback?.inputs === undefined) return;
    const keyAt = async (commitId?: Uint8Array) => {
      const { files } = await readConfigTree(this.#operator, commitId);
      return contentKey(files.filter(({ path }) => documents.isNamed(path)));
    };
    if ((await keyAt(inputs.commitId)) === (await keyAt())) return;
    const rolledBackIn = rollback.inputs.configSequence;
    const what = isOwnCommit ? `commit ${inputs.configSequence} was` : "the documents were";
    throw new OperatorError("not-converged", `${what} rolled back in commit ${rolledBackIn}`, {
      hint: `\`ringwall show ${rolledBackIn}\` tells who did that, and why`,
      data: { rolledBackIn },
    });
  }

  async #findRollback(): Promise<CommitSummary | undefined> {
    for await (const commit of commitsNewestFirst(this.#operator, COMMITS_PER_PAGE)) {
      if ((commit.inputs?.configSequence ?? 0n) <= this.#target.inputs.configSequence) break;
      if (commit.isRollback) return commit;
    }
    return undefined;
  }
}
