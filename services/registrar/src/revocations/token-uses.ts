import { Journal, type JournalFolder, type JournalFormat } from "@ringwall/bus";
import type { TokenRecord } from "@ringwall/wire";
import type { RegistrarContext } from "../context.ts";

interface Use {
  readonly expiresUnixMs: number;
}

const FORMAT: JournalFormat<Use> = {
  name: "token-uses.jsonl",
  isValue: ({ expiresUnixMs }) => Number.isFinite(expiresUnixMs),
};

/** How long a use outlasts its token, which becomes valid again if a clock that was ahead is corrected. */
const KEPT_AFTER_EXPIRY_MS = 30 * 86_400_000;

/** Keeps outside the store which hosts have used each join token. */
export class TokenUses {
  /** A key is the token's public key, a space, and the host's. */
  readonly journal: Journal<Use>;
  readonly #context: RegistrarContext;
  readonly #byToken = new Map<string, Set<string>>();

  constructor(context: RegistrarContext, folder: JournalFolder | undefined) {
    this.#context = context;
    this.journal = new Journal(context, folder, FORMAT);
  }

  load(): void {
    this.journal.load();
    for (const key of this.journal.entries.keys()) {
      const [token = "", host = ""] = key.split(" ");
      this.#add(token, host);
    }
    this.sweep();
  }

  /** Records the uses that a stored token lists. */
  record({ key, usedBy, expiresUnixMs }: TokenRecord): void {
    if (expiresUnixMs <= this.#context.moment().wallMs - KEPT_AFTER_EXPIRY_MS) return;
    for (const host of usedBy) {
      if (this.#byToken.get(key)?.has(host)) continue;
      this.#add(key, host);
      this.journal.set(`${key} ${host}`, { expiresUnixMs: Number(expiresUnixMs) });
    }
  }

  /** Returns the hosts that have used a token, including those that a restore removed from it. */
  usedBy({ key, usedBy }: TokenRecord): string[] {
    return [...new Set([...usedBy, ...(this.#byToken.get(key) ?? [])])];
  }

  /** Forgets the tokens that expired long ago. */
  sweep(): void {
    const { wallMs } = this.#context.moment();
    for (const [key, { expiresUnixMs }] of this.journal.entries) {
      if (expiresUnixMs > wallMs - KEPT_AFTER_EXPIRY_MS) continue;
      this.journal.set(key, undefined);
      this.#byToken.delete(key.slice(0, key.indexOf(" ")));
    }
  }

  #add(token: string, host: string): void {
    this.#byToken.set(token, (this.#byToken.get(token) ?? new Set<string>()).add(host));
  }
}
