import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { BUS_URLS, inNetns, type LabHost, runTool } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { runBootUnit } from "../../resilience/faults/boot-unit.ts";
import { ADMITTED } from "../plane/estate.ts";
import { AgentProcess } from "./agent-process.ts";
import type { ContainerEngine } from "./container-engine.ts";
import { FollowerProcess } from "./follower-process.ts";
import { DEADLINE_MS, type RouteFleet } from "./route-fleet.ts";

/** Docker or Podman. */
export interface EngineType {
  start(machine: Pick<ContainerHost, "host" | "sh">): Promise<ContainerEngine>;
}

/** A host `hv-N` with the label `role=docker`, a real agent and a real container engine. */
export class ContainerHost implements AsyncDisposable {
  readonly host: LabHost;
  readonly directory: string;
  readonly stateDir: string;
  readonly listPath: string;
  agent: AgentProcess | undefined;
  follower: FollowerProcess | undefined;
  #engine: ContainerEngine | undefined;
  readonly #agentArgs: readonly string[];

  private constructor(host: LabHost, directory: string, agentArgs: readonly string[]) {
    this.#agentArgs = agentArgs;
    this.host = host;
    this.directory = directory;
    this.stateDir = join(directory, "state");
    this.listPath = join(directory, "run/containers.json");
  }

  /** Starts the agent and the engine, but not the follower. `hv-1` has 10.1.0.11 and fd00:1::11. */
  static async start(
    fleet: RouteFleet,
    number: number,
    type: EngineType,
    agentArgs: readonly string[] = [],
  ): Promise<ContainerHost> {
    const name = `hv-${number}`;
    await fleet.plane.must(["workload", "admit", name, ...ADMITTED, "role=docker"]);
    const addresses = [`10.1.0.${10 + number}/16`, `fd00:1::${10 + number}/64`];
    const host = await fleet.lab.addHost(name, addresses);
    const self = new ContainerHost(host, join(fleet.plane.directory, name), agentArgs);
    await mkdir(self.stateDir, { recursive: true });
    self.#engine = await type.start(self);
    self.startAgent();
    return self;
  }

  get name(): string {
    return this.host.name;
  }

  get engine(): ContainerEngine {
    if (this.#engine === undefined) throw new Error(`${this.name} has no engine`);
    return this.#engine;
  }

  address(family: 4 | 6 = 4): string {
    return this.host.addresses[family === 4 ? 0 : 1]?.split("/")[0] ?? "";
  }

  /** Runs a shell script on the host. `engine.sh` also has `docker`. */
  sh(script: string): Promise<string> {
    const [binary = "ip", ...rest] = inNetns(this.host.netns, ["sh", "-ec", script]);
    return runTool(binary, rest);
  }

  startAgent(): void {
    this.agent = new AgentProcess(this.host, {
      stateDir: this.stateDir,
      natsUrl: BUS_URLS.v4,
      args: ["--flow-interval-ms", "2000", ...this.#agentArgs],
      environment: { RINGWALL_CONTAINER_LIST: this.listPath },
    });
  }

  /** Starts the follower, and waits for its list. */
  async startFollower(): Promise<void> {
    const follower = new FollowerProcess([this.engine.socket], this.listPath);
    this.follower = follower;
    const problem = async () => (await follower.read())?.problem ?? `no list: ${follower.log}`;
    await eventually("a current list", problem, (text) => text === "", DEADLINE_MS);
  }

  async stopFollower(): Promise<void> {
    await this.follower?.[Symbol.asyncDispose]();
    this.follower = undefined;
    await rm(join(this.listPath, ".."), { recursive: true, force: true });
  }

  /** Cuts the power, and boots as far as the engine. The agent and the follower are not started. */
  async reboot(): Promise<void> {
    await this.agent?.crash();
    await this.engine.cutPower();
    await this.stopFollower();
    await this.sh(`for link in $(ls /sys/class/net | grep -vx -e lo -e eth0); do
        ip link delete $link 2>/dev/null || :
      done
      nft flush ruleset; conntrack -F`);
    await runBootUnit(this.host.netns, this.stateDir);
    await this.engine.resume();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.agent?.crash();
    await this.stopFollower();
    await this.#engine?.[Symbol.asyncDispose]();
  }
}
