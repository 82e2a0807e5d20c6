import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { messageOf, Semaphore } from "@ringwall/basics";
import { DerivedFile } from "@ringwall/files";
import { isJsonObject } from "@ringwall/nftables";
import { GuestGapKind } from "@ringwall/wire";
import type { GuestTable } from "../guest-backend.ts";
import { isClosed, isPod } from "../table/compile-table.ts";
import { enginePorts, type ProxiedPort } from "../table/published-ports.ts";
import type { AddressGap, AddressGaps } from "./address-gap.ts";
import {
  type DockerHost,
  type DockerSurvey,
  hasDocker,
  surveyDocker,
  toProxiedPort,
} from "./docker-survey.ts";
import { findUnknownProxy, type KnownPort, updateKnownPorts } from "./known-ports.ts";
import type { GuestLinks } from "./link-gaps.ts";

export interface ProxyFinderOptions extends DockerHost {
  /** The agent's state directory. */
  readonly directory: string;
  readonly warn?: ((message: string) => void) | undefined;
}

const FILE = "docker-ports.json";
const DOCKER_CGROUP = "/system.slice/docker.service";
const DOCKER_SETTINGS = "/etc/docker/daemon.json";
const FIX = `run ringwall-containers instead of listing the guest, or set "userland-proxy": false in ${DOCKER_SETTINGS}`;

/** Finds the ports that Docker publishes for the guests of a file, and keeps them on disk. */
export class ProxyFinder {
  readonly #options: ProxyFinderOptions;
  readonly #path: string;
  readonly #file: DerivedFile;
  readonly #mutex = new Semaphore(1);
  /** Undefined until the file has been read. */
  #known: readonly KnownPort[] | undefined;
  /** The addresses of the last search. */
  #searched = "";
  /** Undefined if the last search found no Docker. */
  #survey: DockerSurvey | undefined;
  #explained: ReadonlySet<number> = new Set();

  constructor(options: ProxyFinderOptions) {
    this.#options = options;
    this.#path = join(options.directory, FILE);
    this.#file = new DerivedFile(this.#path);
  }

  /** True if Docker ran at the last search. */
  get hasDocker(): boolean {
    return this.#survey !== undefined;
  }

  /** Returns the ports. Unless `isThorough` is set, it searches only for new addresses. Never rejects. */
  async find(table: GuestTable, isThorough: boolean): Promise<ProxiedPort[]> {
    const addresses = fileAddresses(table);
    if (addresses.length === 0) return [];
    if (isThorough || addresses.join() !== this.#searched)
      await this.#mutex.run(() => this.#search(addresses));
    return (this.#known ?? [])
      .filter(({ address }) => addresses.includes(address))
      .map(({ inodes: _, ...port }) => port);
  }

  /** Returns the enforced containers that docker-proxy may reach through a port that is not known. */
  async findGaps(
    table: GuestTable,
    host: Pick<GuestLinks, "links" | "routes">,
  ): Promise<AddressGaps> {
    const { links, routes } = host;
    const withContainers = new Set(
      [...links.values()].flatMap(({ kind, master }) => (kind === "veth" && master) || []),
    );
    const exposed = fileAddresses(table).filter((address) => {
      const [binding, bridge = ""] = [table.bindings.get(address), routes.lookUp(address)?.device];
      const isContainer = withContainers.has(bridge) && !routes.uplinks.includes(bridge);
      return isContainer && binding !== undefined && isClosed(binding);
    });
    const gap = exposed.length === 0 ? undefined : await this.#findGap(table);
    return new Map(gap && exposed.map((address) => [address, gap]));
  }

  /** Deletes the stored ports. Rejects with `store-unwritable`. */
  remove(): Promise<void> {
    return this.#mutex.run(() => {
      this.#known = this.#survey = undefined;
      this.#searched = "";
      return this.#file.remove();
    });
  }

  async #findGap({ engine }: GuestTable): Promise<AddressGap | undefined> {
    const survey = this.#survey;
    if (survey === undefined) return undefined;
    const { read } = this.#options;
    const hasUnit = (await read(`/sys/fs/cgroup${DOCKER_CGROUP}/cgroup.events`)) !== undefined;
    const known = [...(this.#known ?? []), ...enginePorts(engine)];
    const proxy = findUnknownProxy(
      known,
      survey,
      hasUnit ? DOCKER_CGROUP : undefined,
      this.#explained,
    );
    if (proxy === undefined && (survey.rules ?? survey.listeners) !== undefined) return undefined;
    if (/"userland-proxy"\s*:\s*false/.test((await read(DOCKER_SETTINGS)) ?? "")) return undefined;
    const port = proxy ? `port ${proxy.hostPort}/${proxy.protocol}` : "a port";
    const detail = `docker-proxy may carry denied callers to it through ${port}, for which the agent finds no NAT rule: ${FIX}`;
    return { kind: GuestGapKind.PROXIED, detail };
  }

  async #search(addresses: readonly string[]): Promise<void> {
    this.#known ??= await this.#read();
    const before = this.#known;
    const isRunning = await hasDocker(this.#options.read);
    // Without Docker, a survey still shows whether another program has taken a known port.
    const survey = isRunning || before.length > 0 ? await surveyDocker(this.#options) : undefined;
    this.#survey = isRunning ? survey : undefined;
    this.#searched = addresses.join();
    if (survey === undefined) return;
    if (survey.rules) this.#explained = new Set(survey.listeners?.map(({ inode }) => inode));
    // The ports of other containers count only while they run, so the list cannot grow without bound.
    this.#known = updateKnownPorts(before, survey).filter(
      ({ address, inodes }) =>
        addresses.includes(address) ||
        survey.listeners?.some(({ inode }) => inodes.includes(inode)),
    );
    if (before.length + this.#known.length === 0) return;
    await this.#file
      .write(JSON.stringify(this.#known))
      .catch((thrown: unknown) => this.#options.warn?.(messageOf(thrown)));
  }

  async #read(): Promise<KnownPort[]> {
    const text = await readFile(this.#path, "utf8").catch(() => "[]");
    try {
      const stored: unknown = JSON.parse(text);
      return (Array.isArray(stored) ? stored : []).filter(isJsonObject).flatMap((fields) => {
        const port = toProxiedPort(fields);
        const inodes = Array.isArray(fields.inodes) ? fields.inodes.map(Number) : [];
        return port ? { ...port, inodes } : [];
      });
    } catch {
      this.#options.warn?.(`${this.#path} is damaged; reading Docker's ports from its rules again`);
      return [];
    }
  }
}

function fileAddresses({ bindings }: GuestTable): string[] {
  return [...bindings].flatMap(([address, binding]) =>
    isPod(binding) || binding.run !== undefined ? [] : address,
  );
}
