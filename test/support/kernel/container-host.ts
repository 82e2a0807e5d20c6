import { rm } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { runBootUnit } from "../../resilience/faults/boot-unit.ts";
import { Host } from "../lab/host.ts";
import { DEADLINE_MS, type Lab } from "../lab/lab.ts";
import type { ContainerEngine } from "./container-engine.ts";
import { FollowerProcess } from "./follower-process.ts";

const LIST = "run/containers.json";

/** Docker or Podman. */
export interface EngineType {
  start(machine: Pick<ContainerHost, "host" | "sh">): Promise<ContainerEngine>;
}

/** A host `hv-N` with the label `role=docker`, a real agent and a real container engine. */
export class ContainerHost extends Host {
  readonly listPath: string = join(this.directory, LIST);
  follower: FollowerProcess | undefined;
  #engine: ContainerEngine | undefined;

  /** Starts the agent and the engine, but not the follower. `hv-1` has 10.1.0.11 and fd00:1::11. */
  static async start(
    lab: Lab,
    number: number,
    type: EngineType,
    agentArgs: readonly string[] = [],
  ): Promise<ContainerHost> {
    const name = `hv-${number}`;
    await lab.admit(name, "role=docker");
    const addresses = [`10.1.0.${10 + number}/16`, `fd00:1::${10 + number}/64`];
    const agent = {
      args: ["--flow-interval-ms", "2000", ...agentArgs],
      environment: { RINGWALL_CONTAINER_LIST: join(lab.file(name), LIST) },
    };
    const self = new ContainerHost(await lab.net.addHost(name, addresses), lab.file(name), {
      agent,
    });
    self.#engine = await type.start(self);
    self.startAgent();
    return self;
  }

  /** Its `sh` is the host's, and also has `docker`. */
  get engine(): ContainerEngine {
    if (this.#engine === undefined) throw new Error(`${this.name} has no engine`);
    return this.#engine;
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
    await this.stopAgent("crash");
    await this.engine.cutPower();
    await this.stopFollower();
    await this.sh(`for link in $(ls /sys/class/net | grep -vx -e lo -e eth0); do
        ip link delete $link 2>/dev/null || :
      done
      nft flush ruleset; conntrack -F`);
    await runBootUnit(this.host.netns, this.stateDir);
    await this.engine.resume();
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await super[Symbol.asyncDispose]();
    await this.stopFollower();
    await this.#engine?.[Symbol.asyncDispose]();
  }
}
