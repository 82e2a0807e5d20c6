import { readFile, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { AgentError, systemCode } from "@ringwall/basics";
import { replaceFile } from "@ringwall/files";
import { DETAIL_LIMIT, RefusalClassifier } from "@ringwall/nftables";
import { bodyDigest, type Canonical, type DeadlineClock } from "@ringwall/rendered";
import { type BodyDigest, EnforcementMode, type WorkloadPolicy } from "@ringwall/wire";
import { type CompileOptions, compileNftables, NO_RULES } from "../table/compile.ts";
import type {
  BackendResult,
  CounterReading,
  DriftReport,
  EnforcementBackend,
  InstalledPolicy,
} from "./backend.ts";
import type { NftChecker } from "./nft-check.ts";

export interface FileBackendOptions {
  /** File that receives the script; its check result goes to `<path>.check`. */
  readonly path: string;
  readonly compile: CompileOptions;
  /** Checks the script if nft is available. If absent, scripts are not checked. */
  readonly checker?: NftChecker;
  /** Tells when rules expire. Default: the system's clock. */
  readonly clock?: DeadlineClock | undefined;
}

/** File in an agent's state directory that receives the script. */
export const SCRIPT_FILE = "ringwall.nft";

const DIGEST_LINE = /^# body ([0-9a-f]{64})$/m;
const MODE_LINE = /^# mode (\d+)$/m;

/**
 * A dry-run backend that writes the nft script, and the result of checking it, to files. It changes
 * nothing in the kernel. Use it on laptops, or to review rules before enforcing them.
 */
export class FileBackend implements EnforcementBackend {
  readonly name = "file";
  readonly #options: FileBackendOptions;
  readonly #classifier: RefusalClassifier;
  #compiled: { readonly policy: Canonical<WorkloadPolicy>; readonly script: string } | undefined;
  #checked: { readonly script: string; readonly errorText: string } | undefined;

  constructor(options: FileBackendOptions) {
    this.#options = options;
    this.#classifier = new RefusalClassifier(async () => {
      const answer = await this.#runChecker(compileNftables(NO_RULES, options.compile));
      return "unavailable" in answer ? { ok: false, errorText: answer.unavailable } : answer;
    });
  }

  async check(policy: Canonical<WorkloadPolicy>): Promise<BackendResult> {
    let script: string;
    try {
      script = this.#script(policy);
    } catch (thrown) {
      if (thrown instanceof AgentError && thrown.code === "policy-not-expressible") {
        return { ok: false, detail: thrown.message };
      }
      throw thrown;
    }
    const answer = await this.#runChecker(script);
    if (!("unavailable" in answer) && !answer.ok) {
      const detail = answer.errorText.slice(0, DETAIL_LIMIT);
      await this.#classifier.confirm(detail, () => [{ key: bodyDigest(policy) }]);
      return { ok: false, detail };
    }
    this.#classifier.recordAccepted(bodyDigest(policy));
    const errorText =
      "unavailable" in answer ? `not checked: ${answer.unavailable}` : "accepted by nft -c";
    this.#checked = { script, errorText };
    return { ok: true, detail: errorText };
  }

  async install(policy: Canonical<WorkloadPolicy>): Promise<BackendResult> {
    const script = this.#script(policy);
    const errorText = this.#checked?.script === script ? this.#checked.errorText : "not checked";
    try {
      await replaceFile(this.#options.path, Buffer.from(script, "utf8"));
      await replaceFile(`${this.#options.path}.check`, Buffer.from(`${errorText}\n`, "utf8"));
    } catch (thrown) {
      throw new AgentError(
        "backend-unavailable",
        `the nftables script can't be written to ${dirname(this.#options.path)}: ${String(thrown)}`,
        { cause: thrown },
      );
    }
    return { ok: true, detail: errorText };
  }

  async current(): Promise<InstalledPolicy | undefined> {
    const text = (await this.#read()) ?? "";
    // The pattern admits exactly the text form of a body digest.
    const digest = DIGEST_LINE.exec(text)?.[1] as BodyDigest | undefined;
    const mode = Number(
      MODE_LINE.exec(text)?.[1] ?? EnforcementMode.UNSPECIFIED,
    ) as EnforcementMode;
    return digest === undefined ? undefined : { digest, mode };
  }

  async remove(): Promise<void> {
    await rm(this.#options.path, { force: true });
    await rm(`${this.#options.path}.check`, { force: true });
  }

  counters(): Promise<CounterReading | undefined> {
    return Promise.resolve(undefined);
  }

  async repairDrift(expected: Canonical<WorkloadPolicy>): Promise<DriftReport> {
    if ((await this.#read()) === this.#script(expected)) return { repaired: 0, detail: "" };
    await this.install(expected);
    return { repaired: 1, detail: `${this.#options.path} differed from the policy in force` };
  }

  #runChecker(script: string): ReturnType<NftChecker["check"]> {
    const { checker } = this.#options;
    return (
      checker?.check(script) ??
      Promise.resolve({ unavailable: "no nftables syntax checker is configured" })
    );
  }

  async #read(): Promise<string | undefined> {
    try {
      return await readFile(this.#options.path, "utf8");
    } catch (thrown) {
      if (systemCode(thrown) === "ENOENT") return undefined;
      throw AgentError.from(thrown, "backend-unavailable");
    }
  }

  #script(policy: Canonical<WorkloadPolicy>): string {
    if (this.#compiled?.policy !== policy) {
      const header = `# body ${bodyDigest(policy)}\n# mode ${policy.mode}\n`;
      const script = header + compileNftables(policy, this.#options.compile, this.#options.clock);
      this.#compiled = { policy, script };
    }
    return this.#compiled.script;
  }
}
