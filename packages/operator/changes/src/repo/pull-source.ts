/** What a full `pull` reads from a control plane, and which merged work it takes back. */
import { OperatorError } from "@ringwall/basics";
import type { ConfigTree, Operator } from "@ringwall/client";
import {
  type Content,
  type LiveTrees,
  layeredTree,
  parseRepoPath,
  RINGWALL,
  storedContent,
  storedPath,
  type Target,
  type Tree,
  withDigest,
} from "@ringwall/declared";
import type { ChangeContext } from "../context.ts";
import { Checkout } from "../git/checkout.ts";
import { readLiveRepos } from "../owners/applied-repos.ts";
import { fileAt, filterTrees, splitKey } from "../owners/file-keys.ts";
import { readLastApply } from "./last-apply.ts";
import type { LiveSnapshot } from "./live-snapshot.ts";
import { findOutOfReach } from "./out-of-reach.ts";
import { isForeign, readOwnership } from "./ownership.ts";
import { setQuarantinesAside, withoutQuarantines } from "./quarantine-view.ts";

/** The live files that belong in a repo. */
export interface PullSource {
  readonly live: LiveTrees;
  /** The workloads whose quarantines were left out. */
  readonly quarantined: readonly string[];
  /** Keys of the files that Git has changed since the last apply, and that the pull would undo. */
  readonly takenBack: (pulled: LiveTrees) => string[];
}

/** Leaves out quarantines and other owners' or teams' documents. `present` is the repo's tree, which may be invalid. */
export async function readPullSource(
  context: ChangeContext,
  reading: LiveSnapshot & { readonly config: ConfigTree },
  { root, target, present }: { root: string; target: Target; present: Tree },
): Promise<PullSource> {
  const operator = await context.operator();
  const { config, live } = reading;
  const declared = layersOf(present);
  const checkout = present.size === 0 ? undefined : await Checkout.ofRepo(root, target);
  const ownership = await readOwnership(context, config, { root, target, declared, checkout });
  const last = await readLastApply(operator, ownership.own, reading, declared);
  const takenBack = (pulled: LiveTrees) => {
    if (last === undefined) return [];
    const [before, after] = [layeredTree(declared), layeredTree(pulled)];
    return [...new Set([...before.keys(), ...after.keys()])]
      .filter((key) => {
        const content = before.get(key);
        const isSame = (digest: string | undefined) =>
          content === undefined ? digest === undefined : withDigest(content, digest) !== undefined;
        return !isSame(last.files.get(key)) && !isSame(after.get(key)?.sha256);
      })
      .sort();
  };
  const listed = new Set(ownership.own?.ledger.files);
  const unknown = [...layeredTree(live).keys()].filter(
    (key) => !listed.has(key) && fileAt(declared, key) === undefined,
  );
  const outside = new Set(findOutOfReach(context, live, unknown));
  const own = filterTrees(
    live,
    (key) => !isForeign(ownership.authority, declared, splitKey(key).path) && !outside.has(key),
  );
  return { ...setQuarantinesAside(own, withoutQuarantines(declared), listed), takenBack };
}

function layersOf(tree: Tree): LiveTrees {
  const layers = { core: new Map<string, Content>(), environment: new Map<string, Content>() };
  for (const [source, content] of tree) {
    const place = parseRepoPath(RINGWALL, source);
    const stored = storedContent(content);
    if (place === undefined || !stored.ok) continue;
    const layer = place.environment === undefined ? layers.core : layers.environment;
    layer.set(storedPath(RINGWALL, place.path), stored.value);
  }
  return layers;
}

/**
 * Chooses the folder for a new target: the applied repo that `given` names, or the only one. Returns
 * `given` if no repo was applied yet. Throws OperatorError `usage`.
 */
export async function chooseLiveGateway(
  operator: Operator,
  config: ConfigTree,
  given: string | undefined,
): Promise<string | undefined> {
  const repos = (await readLiveRepos(operator, config)).filter(
    ({ ledger }) => ledger.files.length > 0,
  );
  const names = repos.map(({ ledger }) => ledger.gateway).sort();
  if (names.length === 0 || names.includes(given ?? "")) return given;
  if (given === undefined && names.length === 1) return names[0];
  const applied = `the live configuration was applied from ${names.join(", ")}`;
  throw new OperatorError(
    "usage",
    given === undefined ? applied : `${applied}, not from ${given}`,
    {
      hint: `pass --gateway ${names[0]}, or start another repo with \`ringwall init --gateway NAME\``,
    },
  );
}
