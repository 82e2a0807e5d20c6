/** Whose documents a command may change: those of the owners that it acts for or names, and nobody's. */
import { abbreviateLines, OperatorError } from "@ringwall/basics";
import { count } from "@ringwall/client";
import { hasOwner, type Owner, type Owners, ownerText, type Signer } from "@ringwall/declared";
import { documentText } from "@ringwall/policy";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";

const MAX_LISTED = 10;

/** A document of an owner for whom a command does not act. */
export interface ForeignDocument {
  /** The path, without a layer. */
  readonly path: string;
  readonly owner: Owner;
}

/** What a command acts as. */
export interface Acting {
  readonly signer: Signer;
  /** The repo that it plans or applies, if any. */
  readonly repo?: string;
  /** The values of `--owner`. */
  readonly named?: readonly string[] | undefined;
}

/** The owners at one commit, from the view of one command. */
export class Authority {
  readonly owners: Owners;
  readonly signer: Signer;
  /** The owners that the command acts for. */
  readonly own: readonly Owner[];
  readonly #named: readonly string[];

  constructor(owners: Owners, { signer, repo, named = [] }: Acting) {
    this.owners = owners;
    this.signer = signer;
    this.own = owners.actingFor(signer, repo);
    this.#named = named;
  }

  /** True if `--owner` names an owner, or "nobody" if there is none. */
  names(owner: Owner | undefined): boolean {
    return this.#named.includes(owner?.name ?? ownerText(undefined));
  }

  /** Returns a document's owner, unless the command acts for it. */
  otherOwnerOf(path: string): Owner | undefined {
    const owner = this.owners.ownerOf(path);
    return owner === undefined || hasOwner(this.own, owner) ? undefined : owner;
  }

  /** Returns the documents of other owners among `paths`, named ones too. */
  findForeign(
    paths: Iterable<string>,
    ownerOf = (path: string): Owner | undefined => this.owners.ownerOf(path),
  ): ForeignDocument[] {
    return [...new Set(paths)].sort().flatMap((path) => {
      const owner = ownerOf(path);
      return owner === undefined || hasOwner(this.own, owner) ? [] : [{ path, owner }];
    });
  }

  /** Leaves out the documents of the owners that `--owner` names. */
  withoutNamed(documents: readonly ForeignDocument[]): ForeignDocument[] {
    return documents.filter(({ owner }) => !this.names(owner));
  }
}

/** Returns the refusal to change some documents, or undefined if there are none. */
export function foreignError(
  documents: readonly ForeignDocument[],
  hint = `ask the owner; if you act on its behalf, add ${ownerFlags(documents)}`,
): OperatorError | undefined {
  if (documents.length === 0) return undefined;
  const what = `${count(documents.length, "document")} of another owner`;
  return new OperatorError("refused", `this would change ${what}; nothing was written`, {
    lines: foreignLines(documents),
    hint,
    data: { foreign: documents },
  });
}

/** Lists the first documents, each with its owner. */
export function foreignLines(documents: readonly ForeignDocument[]): string[] {
  const lines = documents.map(({ path, owner }) => `${documentText(path)} (${ownerText(owner)})`);
  return abbreviateLines(lines, MAX_LISTED);
}

/** Formats the flags that name the owners of some documents. */
export function ownerFlags(documents: readonly Pick<ForeignDocument, "owner">[]): string {
  const names = new Set(documents.map(({ owner }) => owner.name));
  return Array.from(names, (name) => `--owner ${quoteShellWord(name)}`).join(" ");
}
