import { isDeepStrictEqual } from "node:util";
import { containsCidr } from "@ringwall/addresses";
import { messageOf, Semaphore } from "@ringwall/basics";
import { NetworkReader, NO_NETWORK, type RouteTable, watchNewLinks } from "@ringwall/host-network";
import { type Connection, NatSurvey, PORT_L4 } from "@ringwall/nftables";
import {
  type EngineNetworks,
  findEngineNetworks,
  isDirectCall,
  listContainerSubnets,
  NO_ENGINE_NETWORKS,
  publishedPortOf,
  type Target,
} from "./engine-networks.ts";

export interface EngineSurveyOptions {
  /** The nft binary. */
  readonly nft: string;
  /** The prefixes of `--routed`. */
  readonly pool: readonly string[];
  readonly warn: (message: string) => void;
}

/** Follows the container networks of this network namespace, from its links and NAT rules alone. */
export class EngineSurvey {
  readonly pool: readonly string[];
  readonly #warn: EngineSurveyOptions["warn"];
  readonly #network = new NetworkReader();
  readonly #nat: NatSurvey;
  readonly #mutex = new Semaphore(1);
  #current: EngineNetworks = NO_ENGINE_NETWORKS;
  #routes: RouteTable = NO_NETWORK.routes;
  #hasContainers = false;
  #failures = 0;

  constructor({ nft, pool, warn }: EngineSurveyOptions) {
    this.pool = pool;
    this.#warn = warn;
    this.#nat = new NatSurvey(nft);
  }

  /** The same object for as long as nothing changes. */
  get current(): EngineNetworks {
    return this.#current;
  }

  /** Never rejects. What cannot be read stays as it was. */
  refresh(): Promise<void> {
    return this.#mutex.run(async () => {
      const failures = this.#failures;
      const network = await this.#network.read().catch((thrown) => this.#noteFailure(thrown));
      if (network === undefined) return;
      this.#routes = network.routes;
      this.#hasContainers = listContainerSubnets(network).length > 0;
      const nat = this.#hasContainers
        ? await this.#nat.read().catch((thrown) => this.#noteFailure(thrown))
        : undefined;
      const found = await findEngineNetworks(network, nat, this.#current);
      if (!isDeepStrictEqual(found, this.#current)) this.#current = found;
      if (this.#failures === failures) this.#failures = 0;
    });
  }

  /** Refreshes when the links change, and then calls `refreshed`. Returns a function that stops this. */
  watch(refreshed: () => Promise<void>): () => void {
    return watchNewLinks(this.#network.netns, async () => {
      await this.refresh();
      await refreshed();
      // An engine publishes a port a moment after it has attached the container.
      return this.#hasContainers;
    });
  }

  /** Returns the host's port that leads to a container's, if one does. */
  publishedPortOf(target: Target): number | undefined {
    return publishedPortOf(this.#current, target);
  }

  /** True for a direct call, also if it is older than the chains that label those. */
  isDirect({ protocol, caller, dialled, dialledPort, callee, port }: Connection): boolean {
    if (callee !== dialled || port !== dialledPort || this.#current.subnets.length === 0)
      return false;
    if (!Object.values<number>(PORT_L4).includes(protocol)) return false;
    if (this.pool.some((prefix) => containsCidr(prefix, callee))) return false;
    const from = { address: caller, device: this.#routes.lookUp(caller)?.device };
    return isDirectCall(this.#current, from, { address: callee, protocol, port });
  }

  /** An engine may delete a chain during a listing, so only a second failure in a row counts. */
  #noteFailure(thrown: unknown): undefined {
    this.#failures += 1;
    if (this.#failures === 2)
      this.#warn(`cannot read the containers' networks and published ports: ${messageOf(thrown)}`);
  }
}
