import { copyFileSync, globSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { commandBlocks } from "../../support/docs/commands.ts";
import { RELEASE } from "../packages/release.ts";
import { Machine } from "./machine.ts";

export const SERVER = "10.0.0.1";
export const HOST = "10.0.0.2";
const ALLOWED_PORT = 443;
export const DENIED_PORT = 8080;
const COUNTER_ATTEMPTS = 30;

/** Returns a block of the documentation unchanged, after a line that sets the reader's variables. */
export function documented(name: string, variables: Readonly<Record<string, string>> = {}): string {
  const block = commandBlocks().find((each) => each.name === name);
  if (block === undefined) throw new Error(`the documentation has no block ${name}`);
  const values = Object.entries({ SERVER, ...variables }).map(
    ([key, value]) => `${key}='${value}'`,
  );
  return `${values.join(" ")}\n${block.text}`;
}

/** Makes /root/ringwall.tar as the guide did before `ringwall backup` existed. */
export const TAR_COPY = `systemctl stop ringwall-nats
  tar -C /var/lib/ringwall-nats -cf ringwall.tar ./jetstream ./accounts
  systemctl start ringwall-nats`;

/** Deletes two programs that a host does not need. */
export const REMOVE_PERL_AND_CONNTRACK = `rm -f /usr/bin/perl* /usr/sbin/conntrack
  if command -v perl conntrack; then exit 1; fi`;

/** Returns the path of the release's file that matches a glob. */
export function releaseFile(pattern: string): string {
  const [file] = globSync(join(RELEASE, pattern));
  if (file === undefined) throw new Error(`the release has no ${pattern}`);
  return file;
}

/** Builds /root/old.deb or /root/old.rpm, which has the scripts and units of a released package. */
export async function buildPreviousPackage(machine: Machine, format: "deb" | "rpm"): Promise<void> {
  for (const file of ["previous-package.sh", "1df6aba3-package.tar.gz"])
    machine.upload(join(import.meta.dirname, file));
  await machine.run(`sh previous-package.sh ${format}`);
}

/** The server and the host `web-1` of docs/setup/install.md. */
export class Site implements AsyncDisposable {
  readonly server: Machine;
  readonly host: Machine;

  private constructor(server: Machine, host: Machine) {
    this.server = server;
    this.host = host;
  }

  /** Boots and connects both machines, and uploads the .deb without installing it. */
  static async start(): Promise<Site> {
    await using stack = new AsyncDisposableStack();
    const server = stack.use(await Machine.start("server"));
    const host = stack.use(await Machine.start("web-1"));
    server.connect(host);
    await server.run(`ip address add ${SERVER}/24 dev eth0; ip link set eth0 up`);
    await host.run(`ip address add ${HOST}/24 dev eth0; ip link set eth0 up`);
    for (const machine of [server, host]) {
      await machine.run("if command -v node nats-server ringwall; then exit 1; fi");
      machine.upload(releaseFile("*.deb"));
    }
    const site = new Site(server, host);
    await site.#listen();
    stack.move();
    return site;
  }

  /** Installs the package on both machines, without Perl or conntrack, and starts the control plane. */
  async install(): Promise<void> {
    const script = `${documented("install=deb")}\n${REMOVE_PERL_AND_CONNTRACK}`;
    await Promise.all([this.server, this.host].map((each) => each.run(script)));
    await this.server.run(documented("install=init"));
    expect(await this.server.run(documented("install=start"))).toMatch(/^(Created symlink.*\n)+$/);
  }

  /** Creates a join token on the server and copies it to the host. */
  async handOverToken(flags = ""): Promise<void> {
    await this.server.run(documented("install=token").replace("--id", `${flags} --id`));
    copyFileSync(this.server.path("root/web-1.token"), this.host.path("root/web-1.token"));
  }

  /** Starts two TCP servers on the host, which need neither Node nor the package. */
  async #listen(): Promise<void> {
    await this.host.run(`
    cd /etc/systemd/system
    printf '[Socket]\\nListenStream=${ALLOWED_PORT}\\nListenStream=${DENIED_PORT}\\nAccept=yes\\n' >hello.socket
    printf '[Install]\\nWantedBy=sockets.target\\n' >>hello.socket
    printf '[Service]\\nExecStart=/bin/echo hello\\nStandardOutput=socket\\n' >hello@.service
    systemctl enable --now hello.socket`);
  }

  async expectOpen(port: number): Promise<void> {
    expect(await this.server.run(`timeout 60 cat </dev/tcp/${HOST}/${port}`)).toBe("hello\n");
  }

  /**
   * Checks that the allowed port answers, and that the denied port times out while the drop counter
   * grows.
   */
  async expectEnforced(): Promise<void> {
    await this.expectOpen(ALLOWED_PORT);
    // A starting agent reloads its table, which resets the counters. No attempt may get through.
    for (let attempts = 0; attempts < COUNTER_ATTEMPTS; attempts += 1) {
      const before = await this.#droppedPackets();
      const attempt = await this.server.attempt(
        `timeout 1 bash -c 'cat </dev/tcp/${HOST}/${DENIED_PORT}'`,
      );
      expect(attempt).toEqual({ code: 124, output: "" });
      if ((await this.#droppedPackets()) > before) return;
    }
    throw new Error(`the host counted no dropped packet in ${COUNTER_ATTEMPTS} attempts`);
  }

  async #droppedPackets(): Promise<number> {
    const rules = await this.host.run("nft list table inet ringwall");
    return [...rules.matchAll(/counter packets (\d+) .*\bdrop\b/g)].reduce(
      (sum, [, packets]) => sum + Number(packets),
      0,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.host[Symbol.asyncDispose]();
    await this.server[Symbol.asyncDispose]();
  }
}
