import { Journal, type JournalFolder, type JournalFormat } from "@ringwall/bus";
import { type TokenRecord, usesOf } from "@ringwall/wire";
import type { RegistrarContext } from "../context.ts";

interface Use {
  readonly expiresUnixMs: number;
  /** A disposable token has one entry, without a host, that counts its uses. */
  readonly count?: number;
}

const FORMAT: JournalFormat<Use> = {
  name: "token-uses.jsonl",
  isValue: ({ expiresUnixMs, count = 0 }) => [expiresUnixMs, count].every(Number.isFinite),
};

/** How long a use outlasts its token, which becomes valid again if a clock that was ahead is corrected. */
const KEPT_AFTER_EXPIRY_MS = 30 * 86_400_000;

/** The public keys of a join token and of a host that has used it. */
interface UseId {
  readonly token: string;
  readonly host: string;
}

/** Returns the key of a use in the journal's file. Public keys contain no spaces. */
function encodeKey({ token, host }: UseId): string {
  return `${token} ${host}`;
}

function decodeKey(key: string): UseId {
  const [token = "", host = ""] = key.split(" ");
  return { token, host };
}

/** Keeps outside the store which hosts have used each join token. */
export class TokenUses {
  readonly journal: Journal<Use>;
  readonly #context: RegistrarContext;
  readonly #hostsByToken = new Map<string, Set<string>>();

  constructor(context: RegistrarContext, folder: JournalFolder | undefined) {
    this.#context = context;
    this.journal = new Journal(context, folder, FORMAT);
  }

  load(): void {
    this.journal.load();
    for (const key of this.journal.entries.keys()) this.#add(decodeKey(key));
    this.sweep();
  }

  /** Records the uses that a stored token lists. */
  record(record: TokenRecord): void {
    const { key: token, usedBy, expiresUnixMs, disposable } = record;
    if (expiresUnixMs <= this.#context.moment().wallMs - KEPT_AFTER_EXPIRY_MS) return;
    if (disposable && usesOf(record) > this.#countOf(token)) {
      const entry = { expiresUnixMs: Number(expiresUnixMs), count: usesOf(record) };
      this.journal.set(encodeKey({ token, host: "" }), entry);
    }
    for (const host of disposable ? [] : usedBy) {
      if (this.#hostsByToken.get(token)?.has(host)) continue;
      this.#add({ token, host });
      this.journal.set(encodeKey({ token, host }), { expiresUnixMs: Number(expiresUnixMs) });
    }
  }

  /** Returns a token's uses, including those that a restore removed from it. */
  of(record: TokenRecord): Pick<TokenRecord, "usedBy" | "earlierUses"> {
    const { key: token, usedBy, earlierUses, disposable } = record;
    if (disposable)
      return { usedBy, earlierUses: Math.max(earlierUses, this.#countOf(token) - usedBy.length) };
    const journalled = this.#hostsByToken.get(token) ?? [];
    return { usedBy: [...new Set([...usedBy, ...journalled])], earlierUses };
  }

  #countOf(token: string): number {
    return this.journal.entries.get(encodeKey({ token, host: "" }))?.count ?? 0;
  }

  /** Forgets the tokens that expired long ago. */
  sweep(): void {
    const { wallMs } = this.#context.moment();
    for (const [key, { expiresUnixMs }] of this.journal.entries) {
      if (expiresUnixMs > wallMs - KEPT_AFTER_EXPIRY_MS) continue;
      this.journal.set(key, undefined);
      this.#hostsByToken.delete(decodeKey(key).token);
    }
  }

  #add({ token, host }: UseId): void {
    const hosts = this.#hostsByToken.get(token) ?? new Set<string>();
    this.#hostsByToken.set(token, hosts.add(host));
  }
}
