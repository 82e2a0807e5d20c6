/** Loads the tables of a Kubernetes node with the backends of any checkout, as its agent would. */
import { mkdir } from "node:fs/promises";
import type * as Agent from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import type { Canonical } from "@ringwall/rendered";
import type { WorkloadPolicy } from "@ringwall/wire";
import { packagePath } from "../../../scripts/workspace.ts";
import { runIn } from "./packet-probes.ts";

type GuestTable = Parameters<Agent.NftablesGuestBackend["install"]>[0];

interface NodeOptions {
  /** The root of the checkout or of an unpacked release. */
  readonly root: string;
  readonly netns: string;
  /** The state directory. */
  readonly directory: string;
  readonly policy: Canonical<WorkloadPolicy>;
  readonly guests: GuestTable;
  /** Runs in place of nft, in the namespace. Default: nft. */
  readonly nft?: readonly string[];
  /** Default: true. */
  readonly isNode?: boolean;
}

/** One run of a node's agent. The tables stay when it is disposed of. */
export interface CheckoutNode extends Disposable {
  /** Installs the guests' tables and writes their boot rules. */
  loadGuests(): Promise<void>;
  /** Installs the node's own policy and writes its boot rules. */
  loadHost(): Promise<void>;
  /** Creates or takes over the flow tables, and returns the reading of the node's inbound flows. */
  readFlows(): ReturnType<Awaited<ReturnType<typeof Agent.createFlowSource>>["kernel"]["read"]>;
  /** Does all of that, in the agent's order. */
  loadAll(): Promise<void>;
  /** Holds the flush guards, as a running agent does. Nothing is repaired. */
  watch(): void;
}

export async function openNode(options: NodeOptions): Promise<CheckoutNode> {
  const { root, netns, directory, policy, guests } = options;
  const agent: typeof Agent = await import(packagePath(root, "agent/src/index.ts"));
  await mkdir(directory, { recursive: true });
  const shared = {
    directory,
    nft: inNetns(netns, options.nft ?? ["nft"]),
    // An older checkout runs the program, which must not see this machine's connections.
    ...("Conntrack" in agent ? {} : ({ conntrack: inNetns(netns, ["conntrack"]) } as object)),
    ip: inNetns(netns, ["ip"]),
  };
  const { isNode = true } = options;
  const kind = { hasGuests: isNode || guests.bindings.size > 0, isNode, logPerSecond: 0 };
  const host = new agent.NftablesBackend({ ...shared, compile: kind });
  const guestBackend = new agent.NftablesGuestBackend({
    ...shared,
    logPerSecond: 0,
    readHostFile: (path) => runIn(netns, ["cat", path]).catch(() => undefined),
  });
  const recording = { ...shared, ...kind, workload: "node", stateDir: directory, alwaysAccept: [] };
  const flows = await agent.createFlowSource(recording);
  const guestFlows = await agent.createGuestFlowSource(recording);
  guestFlows.kernel.setPrefixes(guests.networks);
  const nowS = () => Math.floor(Date.now() / 1000);
  const node: CheckoutNode = {
    async loadGuests() {
      const refused = await guestBackend.install(guests);
      if (refused.size > 0) throw new Error([...refused.values()].join());
      // 0.3.2 writes no boot rules for guests.
      await guestBackend.persist?.({ ...guests, bindings: new Map() }, false);
    },
    async loadHost() {
      const { ok, detail } = await host.install(policy);
      if (!ok) throw new Error(detail);
      await host.persist(policy);
    },
    async readFlows() {
      await flows.outbound?.kernel.read(nowS);
      if (kind.hasGuests) await guestFlows.kernel.read(nowS);
      return flows.kernel.read(nowS);
    },
    async loadAll() {
      if (kind.hasGuests) await node.loadGuests();
      await node.loadHost();
      await node.readFlows();
    },
    watch() {
      for (const backend of [host, guestBackend]) backend.watch(() => undefined);
    },
    [Symbol.dispose]() {
      host.close();
      guestBackend.close();
    },
  };
  return node;
}
