/**
 * The steps of image builds, which the engines do not list. A new port is a build's if every container
 * of its bridge has another port, according to an answer that is newer than the port's packet (ADR 54).
 */
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { create } from "@bufbuild/protobuf";
import { prefixMatcher } from "@ringwall/addresses";
import type { GuestSurvey, Sender } from "@ringwall/guest-tables";
import { type Container, type ContainerList, ContainerSchema } from "@ringwall/wire";
import { censusSocketOf } from "@ringwall/wire/node";
import { parseContainerList } from "./container-list.ts";

/** Podman is asked for each of its containers, which takes long on a busy host. */
const ANSWER_MS = 60_000;

type PortSurvey = Pick<GuestSurvey, "hasPort" | "isPortOfNone">;

export class Builds {
  readonly #socket: string;
  readonly #changed: () => void;
  /** The port of each step, by its address. */
  readonly #ports = new Map<string, number>();
  /** The ports about which the follower is being asked. */
  readonly #asked = new Set<number>();
  #survey: PortSurvey | undefined;

  constructor(listPath: string, changed: () => void) {
    this.#socket = censusSocketOf(listPath);
    this.#changed = changed;
  }

  /** Returns `list` with the steps as containers that no project has, and the port of each step's address. */
  addTo(list: ContainerList): { list: ContainerList; buildPorts: ReadonlyMap<string, number> } {
    const taken = new Set(list.containers.flatMap(({ addresses }) => addresses));
    const buildPorts = new Map([...this.#ports].filter(([address]) => !taken.has(address)));
    const steps = Array.from(
      buildPorts,
      ([address, port]): Container =>
        create(ContainerSchema, {
          title: `build ${port}`,
          run: `build ${port}`,
          addresses: [address],
        }),
    );
    return { list: { ...list, containers: [...list.containers, ...steps] }, buildPorts };
  }

  /** Finds out whether a sender that the list lacks is a build. Never rejects: in doubt, it stays closed. */
  async examine({ port, address }: Sender, survey: PortSurvey): Promise<void> {
    if (this.#asked.has(port) || this.#ports.get(address) === port) return;
    this.#asked.add(port);
    this.#survey = survey;
    try {
      const socket = connect({ path: this.#socket, signal: AbortSignal.timeout(ANSWER_MS) });
      const { networks, containers } = parseContainerList(await text(socket));
      const network = networks.find(({ subnets }) => prefixMatcher(subnets)(address));
      if (network === undefined) return;
      const isOnNetwork = prefixMatcher(network.subnets);
      const others = containers.map(({ addresses }) => addresses.filter(isOnNetwork));
      if (others.flat().includes(address)) return;
      const onBridge = others.filter(({ length }) => length > 0);
      if (!(await survey.isPortOfNone(port, network.bridge, onBridge))) return;
      this.#ports.set(address, port);
      this.#changed();
    } catch {
      // The list's own problem tells of a follower that does not answer.
    } finally {
      this.#asked.delete(port);
    }
  }

  /** Forgets the steps that have ended. Until then, no other port can use their addresses. Never rejects. */
  async prune(): Promise<void> {
    for (const [address, port] of [...this.#ports]) {
      const exists = await this.#survey?.hasPort(port).catch(() => true);
      if (exists || this.#ports.get(address) !== port) continue;
      this.#ports.delete(address);
      this.#changed();
    }
  }
}
