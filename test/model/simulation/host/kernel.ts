import type { BodyDigest } from "@ringwall/wire";
import { afterChange, afterScript, type Change, NoSuchThing, type Table } from "./nft-script.ts";

/** Transient kernel failure modes: out of memory, or the nft binary is missing. */
export type KernelTrouble = "no memory" | "no nft";

/** Result of an nft call. `output` is stdout and `words` is stderr. */
export interface NftAnswer {
  readonly ok: boolean;
  readonly output: string;
  readonly words: string;
}

const ERRORS = {
  ENOMEM: "Cannot allocate memory",
  ENOENT: "No such file or directory",
  EOPNOTSUPP: "Operation not supported",
} as const;
type Errno = keyof typeof ERRORS;

const BODY_CHAIN = "body_";
const RULES_CHAINS = ["rules_in", "rules_out"];

/** Simulates one host's nftables. A loaded ruleset stays in force until the host reboots. */
export class Kernel {
  readonly #changed: (wasBare: boolean) => void;
  readonly #refuses = new Set<BodyDigest>();
  readonly #taken = new Set<BodyDigest | undefined>();
  #refusesNext = false;
  #table: Table | undefined;
  trouble: KernelTrouble | undefined;

  /** `changed` is called after every load. `wasBare` is true if no ruleset was in force before. */
  constructor(changed: (wasBare: boolean) => void) {
    this.#changed = changed;
  }

  /** The loaded table. Undefined if there is none, so that all traffic passes. */
  get table(): Table | undefined {
    return this.#table;
  }

  /** Digest of the body in force. */
  get body(): BodyDigest | undefined {
    return this.#table === undefined ? undefined : bodyOf(this.#table);
  }

  /** Bodies that this kernel rejects permanently. */
  get refuses(): ReadonlySet<BodyDigest> {
    return this.#refuses;
  }

  /** Makes the kernel permanently reject the next new body that has rules. */
  refuseNext(): void {
    this.#refusesNext = true;
  }

  /** Removes the loaded table. */
  clear(): void {
    this.#table = undefined;
  }

  /** Simulates `nft -f`, or `nft -c -f` if `check` is true. The script is applied atomically. */
  run(script: string, check: boolean): NftAnswer {
    if (this.trouble !== undefined) return answer("ENOMEM");
    // This kernel has one table, and so no flush guard, like Linux 5.10. It has every other option.
    if (check && script.startsWith("table inet ringwall_probe "))
      return answer(script.includes("flags owner;") ? "EOPNOTSUPP" : undefined);
    // Only a check may declare the table dormant.
    const text = check ? script.replace(" flags dormant;", "") : script;
    return answer(this.#transact(() => afterScript(this.#table, text), check));
  }

  /** Applies a netlink batch atomically, or returns why not. That needs no nft. */
  commit(changes: readonly Change[]): Errno | undefined {
    if (this.trouble === "no memory") return "ENOMEM";
    return this.#transact(() => changes.reduce(afterChange, this.#table), false);
  }

  #transact(apply: () => Table | undefined, check: boolean): Errno | undefined {
    let table: Table | undefined;
    try {
      table = apply();
    } catch (error) {
      if (error instanceof NoSuchThing) return "ENOENT";
      throw error;
    }
    const body = table === undefined ? undefined : bodyOf(table);
    const hasRules = RULES_CHAINS.some((name) => (table?.chains.get(name) ?? []).length > 0);
    if (body !== undefined && hasRules && this.#isRefused(body)) return "EOPNOTSUPP";
    if (!check) {
      this.#taken.add(body);
      const wasBare = this.#table === undefined;
      this.#table = table;
      this.#changed(wasBare);
    }
    return undefined;
  }

  #isRefused(body: BodyDigest): boolean {
    if (this.#refusesNext && !this.#taken.has(body)) {
      this.#refusesNext = false;
      this.#refuses.add(body);
    }
    return this.#refuses.has(body);
  }
}

function bodyOf({ chains }: Table): BodyDigest | undefined {
  for (const name of chains.keys()) {
    if (name.startsWith(BODY_CHAIN)) {
      // The agent's compiler names this chain after the digest, so the cast is safe.
      return name.slice(BODY_CHAIN.length) as BodyDigest;
    }
  }
  return undefined;
}

function answer(errno: Errno | undefined): NftAnswer {
  if (errno === undefined) return { ok: true, output: "", words: "" };
  const words = `/dev/stdin:1:1-2: Error: Could not process rule: ${ERRORS[errno]}\n\n^^\n`;
  return { ok: false, output: "", words };
}
