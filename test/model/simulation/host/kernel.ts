import type { BodyDigest } from "@ringwall/wire";
import { afterScript, NoSuchThing, type Table } from "./nft-script.ts";

/** Transient kernel failure modes: out of memory, or the nft binary is missing. */
export type KernelTrouble = "no memory" | "no nft";

/** Result of an nft call. `output` is stdout and `words` is stderr. */
export interface NftAnswer {
  readonly ok: boolean;
  readonly output: string;
  readonly words: string;
}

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
    if (this.trouble !== undefined) return failed("Could not process rule: Cannot allocate memory");
    // This kernel has every option that the agent probes for.
    if (check && script.startsWith("table inet ringwall_probe "))
      return { ok: true, output: "", words: "" };
    let table: Table | undefined;
    try {
      // Only a check may declare the table dormant.
      table = afterScript(this.#table, check ? script.replace(" flags dormant;", "") : script);
    } catch (error) {
      if (error instanceof NoSuchThing) {
        return failed("Could not process rule: No such file or directory", error.message);
      }
      throw error;
    }
    const body = table === undefined ? undefined : bodyOf(table);
    const hasRules = RULES_CHAINS.some((name) => (table?.chains.get(name) ?? []).length > 0);
    if (body !== undefined && hasRules && this.#isRefused(body)) {
      return failed("Could not process rule: Operation not supported");
    }
    if (!check) {
      this.#taken.add(body);
      const wasBare = this.#table === undefined;
      this.#table = table;
      this.#changed(wasBare);
    }
    return { ok: true, output: "", words: "" };
  }

  /** Simulates `nft -j list`. `-t` omits set elements. */
  list(args: readonly string[]): NftAnswer {
    if (this.trouble !== undefined) {
      return failed("cache initialization failed: Cannot allocate memory");
    }
    // A simulated host has no tables of the bridge family.
    if (this.#table === undefined || args.includes("bridge"))
      return failed("No such file or directory");
    const entries = args.includes("table") ? listing(this.#table, !args.includes("-t")) : [];
    return { ok: true, output: JSON.stringify({ nftables: entries }), words: "" };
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

function listing({ sets, chains }: Table, members: boolean): readonly unknown[] {
  return [
    ...Array.from(sets, ([name, elem]) => ({ set: members ? { name, elem } : { name } })),
    ...Array.from(chains, ([name, [first]]) => ({
      chain: { name, hook: /^type \w+ hook (\w+)/.exec(first ?? "")?.[1] },
    })),
    ...Array.from(chains, ([chain, rules]) =>
      rules
        .filter((rule) => !rule.startsWith("type "))
        .map((rule) => {
          const [expression, comment] = rule.split(' comment "');
          return { rule: { chain, comment: comment?.slice(0, -1), expr: [expression] } };
        }),
    ).flat(),
  ];
}

function failed(words: string, line = ""): NftAnswer {
  return { ok: false, output: "", words: `/dev/stdin:1:1-2: Error: ${words}\n${line}\n^^\n` };
}
