/** Starts probe.pl in containers and on machines, and reads what the containers have received. */
import { readFileSync } from "node:fs";
import { copyFile, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { bytesOfIp, isIpv6, parseIp } from "@ringwall/addresses";
import { eventually } from "@ringwall/testkit";
import { imageScript } from "../../../support/kernel/container-engine.ts";
import type { ContainerHost } from "../../../support/kernel/container-host.ts";
import { DEADLINE_MS } from "../../../support/lab/lab.ts";

export const PROBE: string = join(import.meta.dirname, "probe.pl");

/** A container's service and host, as `web@hv-1`, and its own id. */
export interface Party {
  readonly name: string;
  readonly id: string;
}

/** A datagram that reached a container. */
export interface Arrival {
  /** When it was sent, by `now`. */
  readonly at: number;
  readonly from: Party;
  readonly to: Party;
  readonly family: number;
}

/** The clock that all containers share: the kernel's uptime in seconds. */
export function now(): number {
  return Number.parseFloat(readFileSync("/proc/uptime", "utf8"));
}

/** Returns a further target as an argument of the probe. */
export function target(address: string, port: number): string {
  const hex = Buffer.from(bytesOfIp(parseIp(address) ?? [])).toString("hex");
  return `${isIpv6(address) ? "" : "ffff".padStart(24, "0")}${hex}:${port}`;
}

/** Makes the folder that a machine's probes share. They try the addresses up to `last` in each subnet. */
export async function makeProbeFolder(folder: string, machine: string, last = 8): Promise<void> {
  await mkdir(folder, { recursive: true });
  await writeFile(join(folder, "settings"), `${machine} ${last}\n`);
  await writeFile(join(folder, "log"), "");
}

/** The probes of one host. Its containers run the image `probe`, and mount `folder` at /seen. */
export class Probes {
  readonly folder: string;
  readonly host: ContainerHost;

  private constructor(host: ContainerHost) {
    this.host = host;
    this.folder = join(host.directory, "shop/seen");
  }

  static async install(host: ContainerHost, last?: number): Promise<Probes> {
    const probes = new Probes(host);
    await makeProbeFolder(probes.folder, host.name, last);
    const image = join(host.directory, "image");
    await mkdir(image);
    await copyFile(PROBE, join(image, "probe.pl"));
    await host.engine.sh(`mkdir ${image}/dev; ${imageScript("probe", image, ["busybox", "perl"])}`);
    return probes;
  }

  /** Starts a container without Compose, and returns its id. */
  async run(service: string, flags: string): Promise<string> {
    const command = `probe perl /probe.pl /seen ${service}`;
    const id = await this.host.engine.sh(
      `docker run -d -v ${this.folder}:/seen ${flags} ${command}`,
    );
    return id.slice(0, 12);
  }

  /** Returns the datagrams that came from another container or machine. */
  async arrivals(): Promise<Arrival[]> {
    return (await this.#read()).filter(({ from, to }) => from.id !== to.id);
  }

  /** Waits until each running container has probed for another second, and returns them all. */
  async awaitRounds(): Promise<Party[]> {
    const since = now() + 1;
    const ids = (await this.host.engine.sh("docker ps --quiet")).trim().split("\n");
    const probing = async () => {
      const own = (await this.#read()).filter(
        ({ at, from, to }) => at > since && from.id === to.id,
      );
      return ids.flatMap((id) => own.find(({ to }) => to.id === id)?.to ?? []);
    };
    return eventually(`${ids} probe`, probing, ({ length }) => length === ids.length, DEADLINE_MS);
  }

  async #read(): Promise<Arrival[]> {
    const lines = (await readFile(join(this.folder, "log"), "utf8")).split("\n").slice(0, -1);
    return lines.map((line) => {
      const [at, from = "", fromId = "", to = "", toId = "", family] = line.split(" ");
      const parties = { from: { name: from, id: fromId }, to: { name: to, id: toId } };
      return { at: Number(at), ...parties, family: Number(family) };
    });
  }
}
