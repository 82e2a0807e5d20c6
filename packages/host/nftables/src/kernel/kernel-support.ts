import { isDeepStrictEqual } from "node:util";
import { AgentError } from "@ringwall/basics";
import type { NftResponse } from "../driver/nftables-session.ts";
import { runNft } from "../driver/run-nft.ts";
import type { Table } from "../table/table.ts";
import { type Casualty, FIB_OPTION, KERNEL_OPTIONS, type KernelOption } from "./kernel-options.ts";
import { type OwnAddresses, readOwnAddresses } from "./own-addresses.ts";

/** The kernel's answers to an expression or a chain type that it does not know. */
const UNKNOWN_TO_KERNEL = /No such file or directory|not supported/;

/**
 * Adapts scripts to a kernel that lacks some options. It probes an option only once nft has refused a line
 * that needs it, so a complete kernel pays nothing.
 */
export class KernelSupport {
  readonly #nft: readonly string[];
  readonly #isPresent = new Map<KernelOption, boolean>();
  #missing: readonly KernelOption[] = [];
  /** The addresses that adapted scripts name. */
  #own: OwnAddresses | undefined;

  constructor(nft: readonly string[]) {
    this.#nft = nft;
  }

  /** Probes every option, and returns the missing ones. Rejects like `runNft`. */
  async findMissing(): Promise<readonly KernelOption[]> {
    for (const option of KERNEL_OPTIONS) await this.#probe(option);
    return this.#missing;
  }

  /** Probes an option that no script reveals. Rejects like `runNft`, or if nft accepts no table at all. */
  async has(option: KernelOption): Promise<boolean> {
    await this.#probe(option);
    const isPresent = this.#isPresent.get(option);
    if (isPresent !== undefined) return isPresent;
    throw new AgentError("backend-unavailable", `nft cannot probe for ${option.name}`);
  }

  /** Passes the adapted script to `send`, and again whenever a refusal reveals another missing option. */
  async run(script: string, send: (script: string) => Promise<NftResponse>): Promise<NftResponse> {
    for (;;) {
      const known = this.#missing;
      const answer = await send(this.adapt(script)).catch(async (thrown: unknown) => {
        if (isDenial(thrown)) await this.#probeForbidden(script);
        if (this.#missing === known) throw thrown;
      });
      if (answer && /not permitted/.test(answer.errorText)) await this.#probeForbidden(script);
      if (answer === undefined || (!answer.ok && this.#missing !== known)) continue;
      if (answer.ok || !UNKNOWN_TO_KERNEL.test(answer.errorText)) return answer;
      for (const option of KERNEL_OPTIONS)
        if (option.line.test(answer.errorText) || option.unquoted?.test(script))
          await this.#probe(option);
      const fatal = this.#missing.find(({ casualty }) => casualty === "firewall");
      if (fatal)
        return { ok: false, errorText: `the kernel lacks ${fatal.name}\n${answer.errorText}` };
      if (this.#missing === known) return answer;
    }
  }

  /** Replaces the lines that need a missing option. */
  adapt(script: string): string {
    if (!this.#missing.some(({ replace }) => replace)) return script;
    this.#own ??= readOwnAddresses();
    const own = this.#own;
    let lines = script.split("\n");
    for (const { line: needs, replace } of this.#missing)
      lines = lines.flatMap((line) => (replace && needs.test(line) ? replace(line, own) : line));
    return lines.join("\n");
  }

  /** True if adapted scripts name the host's addresses. */
  get namesAddresses(): boolean {
    return this.#own !== undefined && this.#missing.some(({ name }) => name === FIB_OPTION);
  }

  /** True if adapted scripts name addresses that the host no longer has, or lack one that it has. */
  get hasStaleAddresses(): boolean {
    return this.namesAddresses && !isDeepStrictEqual(this.#own, readOwnAddresses());
  }

  /** Makes the next script name the current addresses. Call it before a whole table is loaded. */
  forgetAddresses(): void {
    this.#own = undefined;
  }

  /** Names the missing option that takes this part from a table. Undefined if the part works. */
  explain(casualty: Casualty, table: Table | undefined): string | undefined {
    const option = this.#missing.find(
      (each) =>
        each.casualty === casualty &&
        table?.chains.some(({ rules }) =>
          rules.some((rule) => (each.lost ?? each.line).test(rule)),
        ),
    );
    return option && `the kernel lacks ${option.name}`;
  }

  /** A forbidden option gets the same answer as a process without privileges. */
  async #probeForbidden(script: string): Promise<void> {
    for (const option of KERNEL_OPTIONS)
      if (option.mayBeForbidden && option.line.test(script)) await this.#probe(option);
  }

  async #probe(option: KernelOption): Promise<void> {
    if (this.#isPresent.has(option)) return;
    // The table is dormant for the reason that `checkScript` gives.
    const check = (contents: string, flag = "dormant") =>
      runNft(
        this.#nft,
        ["-c", "-f", "-"],
        `table inet ringwall_probe { flags ${flag}; chain probe { ${contents}; }; }\n`,
      );
    const answer = await check(option.probe, option.tableFlag).catch((thrown: unknown) => {
      if (!(option.mayBeForbidden && isDenial(thrown))) throw thrown;
    });
    const ok = answer?.ok === true;
    const isRefused =
      answer === undefined ||
      option.tableFlag !== undefined ||
      UNKNOWN_TO_KERNEL.test(answer.errorText);
    if (!ok && !(isRefused && (await check("accept")).ok)) return;
    this.#isPresent.set(option, ok);
    if (!ok) this.#missing = KERNEL_OPTIONS.filter((each) => this.#isPresent.get(each) === false);
  }
}

function isDenial(thrown: unknown): boolean {
  return thrown instanceof AgentError && thrown.isPermissionDenied;
}
