import { existsSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { DerivedFile, removeFile, unwritableError } from "@ringwall/files";
import { adaptVerdictMaps, fullScript, type KernelSupport, type Table } from "@ringwall/nftables";
import type { GuestTable } from "../guest-backend.ts";
import { type BootOptions, compileBootTables } from "./boot-layout.ts";

/** Each file is a transaction of its own, so that one that fails to load holds back no other. */
const FILES = { inet: "boot-guests.nft", bridge: "boot-guest-ports.nft" } as const;

interface BootFilesDeps {
  readonly directory: string;
  readonly nft: readonly string[];
  /** What the guests' table has found out about the kernel. */
  readonly kernel?: KernelSupport;
  /** True if the kernel takes this table. Without the bridge family, the boot unit would never succeed. */
  readonly acceptsBridgeTable: (table: Table) => Promise<boolean>;
}

interface Scripts extends Readonly<Record<keyof typeof FILES, string | undefined>> {
  readonly source: GuestTable | undefined;
  readonly options: BootOptions;
}

/** Keeps the scripts that close a host's guests at boot. Failures reject with an AgentError. */
export class BootFiles {
  readonly #deps: BootFilesDeps;
  /** What the files hold. Undefined if that is not known. */
  #written: Scripts | undefined;

  constructor(deps: BootFilesDeps) {
    this.#deps = deps;
  }

  /**
   * Brings the files to `source`, durably. Unless `verifies` is set, it neither compiles nor reads
   * anything if the last call had equal arguments.
   */
  async write(
    source: GuestTable | undefined,
    options: BootOptions,
    verifies: boolean,
  ): Promise<void> {
    const last = this.#written;
    const isSame = isDeepStrictEqual([last?.source, last?.options], [source, options]);
    if (isSame && !verifies) return;
    this.#written = undefined;
    const isComplete = isSame && last?.bridge !== undefined;
    const scripts = isComplete ? last : await this.#compile(source, options);
    await this.#replace(
      FILES.inet,
      scripts.inet && (this.#deps.kernel?.adapt(scripts.inet) ?? scripts.inet),
    );
    await this.#replace(FILES.bridge, scripts.bridge);
    this.#written = scripts;
  }

  /** True if the next boot loads rules for guests. */
  get exists(): boolean {
    return Object.values(FILES).some((name) => existsSync(this.#path(name)));
  }

  /** Deletes the files durably. */
  async remove(): Promise<void> {
    this.#written = undefined;
    for (const name of Object.values(FILES)) await this.#replace(name, undefined);
  }

  async #compile(source: GuestTable | undefined, options: BootOptions): Promise<Scripts> {
    if (source === undefined) return { source, options, inet: undefined, bridge: undefined };
    const { nft, acceptsBridgeTable } = this.#deps;
    const { inet, bridge } = compileBootTables(source, options);
    // An existing file shows that the kernel has the family, even if nft fails for the moment.
    const hasBridges = existsSync(this.#path(FILES.bridge)) || (await acceptsBridgeTable(bridge));
    return {
      source,
      options,
      inet: await adaptVerdictMaps(nft, fullScript(inet)),
      bridge: hasBridges ? fullScript(bridge) : undefined,
    };
  }

  async #replace(name: string, script: string | undefined): Promise<void> {
    const path = this.#path(name);
    if (script !== undefined) await new DerivedFile(path).write(script);
    else if (existsSync(path)) {
      await removeFile(path).catch((thrown: unknown) => {
        throw unwritableError(this.#deps.directory, thrown);
      });
    }
  }

  #path(name: string): string {
    return join(this.#deps.directory, name);
  }
}
