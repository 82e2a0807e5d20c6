import { RefusalClassifier, tableScript } from "@ringwall/nftables";
import { type CompileOptions, compileRuleset, NO_RULES } from "../table/compile.ts";
import type { Ruleset } from "../table/ruleset.ts";
import type { BackendResult } from "./backend.ts";
import type { HostDriver } from "./host-driver.ts";

/** Number of ruleset structures cached as already checked. */
const CACHE_SIZE = 4;

/** Finds out whether the host refuses a ruleset. A failure of the host itself rejects with `backend-unavailable`. */
export class RulesetChecker {
  readonly #driver: HostDriver;
  readonly #classifier: RefusalClassifier;
  #checked: readonly string[] = [];

  constructor(driver: HostDriver, options: CompileOptions) {
    this.#driver = driver;
    this.#classifier = new RefusalClassifier(() => driver.check(compileRuleset(NO_RULES, options)));
  }

  /** Checks the structure with `nft -c`. Success is cached, because each check waits for a kernel grace period. */
  async check(ruleset: Ruleset): Promise<BackendResult> {
    const { body: _, ...contents } = ruleset;
    const structure = tableScript(contents, 0);
    if (!this.#checked.includes(structure)) {
      const { ok, errorText } = await this.#driver.checkNext(ruleset);
      if (!ok) return this.refuse(ruleset, errorText);
      this.#checked = [...this.#checked, structure].slice(-CACHE_SIZE);
    }
    return { ok: true, detail: "" };
  }

  /** Returns the refusal for nft's error, once it is clear that the ruleset is at fault. */
  async refuse({ body }: Ruleset, errorText: string): Promise<BackendResult> {
    await this.#classifier.confirm(errorText, () => [{ key: body }]);
    return { ok: false, detail: errorText };
  }

  recordAccepted({ body }: Ruleset): void {
    this.#classifier.recordAccepted(body);
  }
}
