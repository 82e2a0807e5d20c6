/**
 * Each document belongs to one repo, to one scope, or to nobody. A repo owns what its last apply
 * lists, and of several such repos, the one that applied last. The commits decide about the rest.
 */
import type { Ledger } from "./ledger.ts";

/** A declared repo, or the authors who have a scope. A scope's name is its selector. */
export interface Owner {
  readonly kind: "repo" | "scope";
  readonly name: string;
}

/** Whose credentials sign a commit. Each field is empty if it is unknown, or if there is no scope. */
export interface Signer {
  readonly author: string;
  readonly scope: string;
}

/** A repo's last apply. */
export interface RepoClaim extends Signer {
  readonly ledger: Pick<Ledger, "gateway" | "files">;
  readonly sequence: number;
}

/** The owner that the commits give a document. Either `repo` or `scope` is empty. */
export interface WrittenOwner {
  readonly path: string;
  readonly repo: string;
  readonly scope: string;
  readonly isDeleted: boolean;
}

/** The owners of all documents at one commit. A path has no layer. */
export class Owners {
  readonly #claims: readonly RepoClaim[];
  readonly #owners = new Map<string, Owner>();
  readonly #former = new Map<string, Owner>();

  constructor(claims: readonly RepoClaim[], written: readonly WrittenOwner[] = []) {
    this.#claims = claims;
    for (const { path, repo, scope, isDeleted } of written) {
      const owner = repo === "" ? scopeOwner(scope) : repoOwner(repo);
      (isDeleted ? this.#former : this.#owners).set(path, owner);
    }
    for (const { ledger } of claims.toSorted((a, b) => a.sequence - b.sequence)) {
      const owner = repoOwner(ledger.gateway);
      for (const key of ledger.files) this.#owners.set(key.slice(key.indexOf("/") + 1), owner);
    }
  }

  /** Returns undefined for nobody. A repo keeps a document that was deleted live until its next apply. */
  ownerOf(path: string): Owner | undefined {
    return this.#owners.get(path);
  }

  /** Like `ownerOf`, but a deleted document counts for its last owner, if those were read. */
  lastOwnerOf(path: string): Owner | undefined {
    return this.#owners.get(path) ?? this.#former.get(path);
  }

  /** Returns every repo that was applied, and every other owner. */
  all(): Owner[] {
    const repos = this.#claims.map(({ ledger }) => repoOwner(ledger.gateway));
    const owners = [...repos, ...this.#owners.values(), ...this.#former.values()];
    return [...new Map(owners.map((owner) => [ownerText(owner), owner])).values()];
  }

  /**
   * Returns the owners whose documents a signer changes without naming them. An apply acts for its
   * repo and that repo's scope. Any other commit acts for the signer's scope, and for the repo that
   * is applied with the same scope, which may be none. Of several such repos, it acts for none.
   */
  actingFor(signer: Signer, repo = ""): Owner[] {
    const name = repo || this.#repoOf(signer);
    const claim = this.#claims.find(({ ledger }) => ledger.gateway === repo);
    const scope = signer.scope || claim?.scope;
    return [...(name ? [repoOwner(name)] : []), ...(scope ? [scopeOwner(scope)] : [])];
  }

  #repoOf({ author, scope }: Signer): string | undefined {
    // A stored apply may lack its scope, so its author counts too.
    const alike = this.#claims.filter(
      (claim) => claim.scope === scope || (scope !== "" && claim.author === author),
    );
    const active = alike.filter(({ ledger }) => ledger.files.length > 0);
    const [only, second] = active.length > 0 ? active : alike;
    return second === undefined ? only?.ledger.gateway : undefined;
  }
}

/** True if a list has an owner. */
export function hasOwner(owners: readonly Owner[], { kind, name }: Owner): boolean {
  return owners.some((each) => each.kind === kind && each.name === name);
}

/** Formats an owner, such as "repo shop", "scope team=search" or "nobody". */
export function ownerText(owner: Owner | undefined): string {
  return owner === undefined ? "nobody" : `${owner.kind} ${owner.name}`;
}

function repoOwner(name: string): Owner {
  return { kind: "repo", name };
}

function scopeOwner(name: string): Owner {
  return { kind: "scope", name };
}
