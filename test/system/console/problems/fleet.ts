import { AGENT_KEY, eventually } from "@ringwall/testkit";
import { AgentState } from "@ringwall/wire";
import type { ControlPlane } from "../../../support/plane/control-plane.ts";
import { ADMITTED } from "../../../support/plane/estate.ts";
import { CURRENT_AGENT, GuestHost } from "../../../support/plane/guest-host.ts";
import type { Agent } from "./agents.ts";
import { WAIT } from "./places.ts";

/** The hosts of one test. They are retired at its end, so that the next test has no problem of theirs. */
export class Fleet implements AsyncDisposable {
  readonly #plane: ControlPlane;
  readonly #ending = new AsyncDisposableStack();

  constructor(plane: ControlPlane) {
    this.#plane = plane;
  }

  /** Admits a host with further arguments of `workload admit`. Its agent does not run yet. */
  async admit(id: string, ...args: readonly string[]): Promise<GuestHost> {
    const identity = args.includes("--node") ? ["--key", AGENT_KEY] : ADMITTED;
    await this.#plane.must(["workload", "admit", id, ...identity, ...args]);
    this.#ending.defer(
      async () =>
        void (await this.#plane.must(["workload", "deregister", id, "--override", "test"])),
    );
    return this.#ending.use(new GuestHost(id, this.#plane.nats.url, this.#plane.directory));
  }

  /** Admits a host, starts its agent and waits until that has its policy. */
  async join(id: string, address: string, ...args: readonly string[]): Promise<GuestHost> {
    const host = await this.admit(id, ...args);
    await startAgent(host, address);
    await this.synced(id);
    return host;
  }

  async synced(id: string): Promise<void> {
    const state = () => this.#plane.operator.state(id);
    await eventually(`${id} SYNCED`, state, (now) => now === AgentState.SYNCED, WAIT.timeout);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#ending.disposeAsync();
  }
}

/** Starts a host's agent, or replaces the one that runs. */
export async function startAgent(
  host: GuestHost,
  address: string,
  release: Agent = CURRENT_AGENT,
): Promise<void> {
  await host.start({ release });
  host.setAddress(address);
  await host.connect();
}

/** Commits documents. */
export function apply(plane: ControlPlane, ...documents: readonly object[]): Promise<string> {
  const text = documents.map((each) => JSON.stringify(each)).join("\n---\n");
  return plane.must(["apply", "-f", "-", "--env", "prod"], text);
}

/** Enforces the hosts that have the label `role=vault`. */
export const VAULTS = {
  kind: "Inventory",
  name: "vaults",
  selector: "role=vault",
  mode: "enforced",
};

/** A ruleset that opens a port of the hosts with a role. */
export function allow(role: string, port: number): object {
  const rule = { peers: [{ cidr: "10.0.0.0/8" }], entries: [`tcp/${port}`] };
  return { kind: "Ruleset", name: role, scope: { role }, rules: [rule] };
}
