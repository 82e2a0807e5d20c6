import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FileStore, type PolicyRecord } from "@ringwall/agent";
import { freePort, testKeys } from "@ringwall/testkit";
import { ServiceProcess } from "../plane/service-process.ts";

/** Runs agents in a separate process, with the file backend and policies stored on disk. */
export class AgentProcess {
  readonly workloads: readonly string[];
  readonly process: ServiceProcess;
  readonly #directory: string;

  private constructor(workloads: readonly string[], process: ServiceProcess, directory: string) {
    this.workloads = workloads;
    this.process = process;
    this.#directory = directory;
  }

  /**
   * Starts the process. `nft` is the binary that validates scripts; if it does not exist, they are
   * not validated. The state directory is created under `disk`.
   */
  static async start(
    url: string,
    workloads: readonly string[],
    nft = "nft",
    disk = tmpdir(),
  ): Promise<AgentProcess> {
    const directory = await mkdtemp(join(disk, "ringwall-chaos-agents-"));
    const estate = join(directory, "estate.json");
    await writeFile(estate, JSON.stringify(workloads.map((workload) => ({ workload }))));
    const process = new ServiceProcess({
      service: "agent",
      name: "agents",
      httpPort: await freePort(),
      logFile: join(directory, "agents.log"),
      args: [
        "--nats-url",
        url,
        "--keys",
        join(await testKeys(), "everything"),
        "--estate",
        estate,
        "--state-dir",
        directory,
        "--backend",
        "file",
        "--nft",
        nft,
      ],
    });
    process.start();
    return new AgentProcess(workloads, process, directory);
  }

  /** Reads a workload's stored policy from disk. */
  async current(workload: string): Promise<PolicyRecord | undefined> {
    const { record } = await new FileStore(workload, join(this.#directory, workload)).load();
    return record;
  }

  async stop(): Promise<void> {
    await this.process.kill();
    await rm(this.#directory, { recursive: true, force: true });
  }
}
