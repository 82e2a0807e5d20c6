import { toBinary } from "@bufbuild/protobuf";
import { attempt, EffectFailed, readLast, type StoredRecord, type Task } from "@ringwall/actor";
import { append, HEADER, readToken } from "@ringwall/streams";
import { type TokenRecord, TokenRecordSchema, usesOf } from "@ringwall/wire";
import type { RegistrarContext } from "../context.ts";
import type { RevocationList } from "../revocations/revocation-list.ts";
import type { TokenUses } from "../revocations/token-uses.ts";

/** How long an expired token stays listed. */
const RETENTION_MS = 30 * 24 * 3600 * 1000;

/** How long the hosts of an expired disposable token can return. */
const DISPOSABLE_RETENTION_MS = 365 * 24 * 3600 * 1000;

const SWEEP_INTERVAL_MS = 3600 * 1000;

/** Maximum attempts to update a token under concurrent writes. */
const ATTEMPTS = 8;

/**
 * The stored join tokens. Using a token always reads it from the stream leader, never the cache.
 */
export class TokenStore {
  readonly #context: RegistrarContext;
  readonly #known = new Map<string, TokenRecord>();
  readonly #revoked: RevocationList;
  readonly #uses: TokenUses;

  constructor(context: RegistrarContext, revoked: RevocationList, uses: TokenUses) {
    this.#uses = uses;
    this.#revoked = revoked;
    this.#context = context;
  }

  /** Starts following TOKENS, and calls `changed` after each record. */
  follow(changed: () => void): void {
    const { names, tasks } = this.#context;
    this.#uses.load();
    tasks.keepFollowing(
      { stream: "TOKENS", filters: [names.tokensAll], from: "last-per-subject" },
      {
        record: (record) => {
          this.#handleRecord(record);
          changed();
        },
        lost: () => this.#known.clear(),
      },
    );
    tasks.every(SWEEP_INTERVAL_MS, () => this.#sweep());
  }

  /** NATS removes a token at the end of its retention without telling any reader. */
  #sweep(): void {
    this.#uses.sweep();
    const oldestMs = this.#context.moment().wallMs - RETENTION_MS;
    for (const [key, { expiresUnixMs, disposable }] of this.#known) {
      // A disposable token stays listed, so that it can be revoked while its hosts can return.
      const extraMs = disposable ? DISPOSABLE_RETENTION_MS - RETENTION_MS : 0;
      if (expiresUnixMs < oldestMs - extraMs) this.#known.delete(key);
    }
  }

  /** All tokens that this instance has read, oldest first. */
  get all(): readonly TokenRecord[] {
    return [...this.#known.values()].sort((a, b) => Number(a.createdUnixMs - b.createdUnixMs));
  }

  /** True if a token for pods that is not revoked puts nodes into this namespace. */
  isNodeNamespace(namespace: string): boolean {
    for (const token of this.#known.values()) {
      if (token.serviceAccount !== "" && token.namespace === namespace && !token.revoked)
        return true;
    }
    return false;
  }

  #handleRecord(stored: StoredRecord): void {
    const key = stored.subject.slice(stored.subject.lastIndexOf(".") + 1);
    const token = readToken(stored);
    if (token === undefined) {
      this.#known.delete(key);
    } else {
      this.#known.set(key, token);
      this.#uses.record(token);
      if (token.revoked) this.#revoked.addToken(key);
      const whole = this.#withJournals(token);
      if (whole.revoked !== token.revoked || usesOf(whole) > usesOf(token)) {
        // A restore has brought back an older token. If this write fails, `#read` still corrects it.
        this.#context.tasks.start(attempt(this.change(key, (current) => current)));
      }
    }
  }

  #read(stored: StoredRecord | undefined): TokenRecord | undefined {
    const token = stored && readToken(stored);
    return token && this.#withJournals(token);
  }

  #withJournals(token: TokenRecord): TokenRecord {
    const revoked = token.revoked || this.#revoked.hasToken(token.key);
    return { ...token, revoked, ...this.#uses.of(token) };
  }

  /** Reads a token from the stream's leader. Throws EffectFailed. */
  *get(key: string): Task<TokenRecord | undefined> {
    return this.#read(yield* readLast("TOKENS", this.#context.names.token(key)));
  }

  /**
   * Updates a token by compare-and-swap, so concurrent updates are never lost. `change` receives
   * the current token, or undefined if there is none. It returns the new token, or undefined to
   * write nothing.
   */
  *change(
    key: string,
    change: (token: TokenRecord | undefined) => TokenRecord | undefined,
  ): Task<void> {
    const { names, moment, nextWrite } = this.#context;
    for (let tries = 1; ; tries += 1) {
      const subject = names.token(key);
      const stored = yield* readLast("TOKENS", subject);
      const next = change(this.#read(stored));
      if (next === undefined) return;
      const keptMs = next.disposable ? DISPOSABLE_RETENTION_MS : RETENTION_MS;
      const ttlMs = Number(next.expiresUnixMs) + keptMs - moment().wallMs;
      try {
        yield* append({
          stream: "TOKENS",
          subject,
          isUrgent: next.revoked,
          payload: toBinary(TokenRecordSchema, next),
          headers: { [HEADER.ttl]: `${Math.ceil(ttlMs / 1000)}s` },
          fence: { sequence: stored?.sequence ?? 0, write: nextWrite() },
        });
        return;
      } catch (error) {
        const lost = error instanceof EffectFailed && error.code === "fence-lost";
        if (!lost || tries === ATTEMPTS) throw error;
      }
    }
  }
}
