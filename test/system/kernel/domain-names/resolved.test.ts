import { type ChildProcess, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runTool } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { expectCase, newAddressCase, ORDINARY_ANSWERS } from "../../../support/dns/answer-cases.ts";
import { DOMAINS, NameFleet } from "../../../support/dns/name-fleet.ts";
import {
  newAddress,
  newName,
  type Path,
  RESOLVERS,
  UNTRUSTED,
} from "../../../support/dns/name-network.ts";
import { ROOT } from "../../../support/plane/paths.ts";
import { kernelSuite } from "../kernel-suite.ts";

const PROGRAMS = join(ROOT, "node_modules/.cache/ringwall/resolved");
/** The first run downloads the packages. */
const SETUP_MS = 600_000;
const STUB = "127.0.0.53";

kernelSuite("rules by domain name behind systemd-resolved, without --dns-resolvers", () => {
  let fleet: NameFleet;
  let resolved: ChildProcess | undefined;
  /** Gives a program the host's files, and a private /run that it shares with systemd-resolved. */
  let wrapper: string[];
  let paths: Path[];

  async function startResolved(upstream: string): Promise<void> {
    resolved?.kill("SIGTERM");
    await eventually(
      "it ends",
      () => !resolved || resolved.exitCode !== null || resolved.signalCode !== null,
    );
    const settings = `[Resolve]\nDNS=${upstream}\nFallbackDNS=\nLLMNR=no\nMulticastDNS=no\nDNSSEC=no\n`;
    await writeFile(fleet.file("systemd/resolved.conf"), settings);
    const command = [
      fleet.network.lab.netns("node"),
      ...wrapper,
      join(PROGRAMS, "systemd-resolved"),
    ];
    resolved = spawn("ip", ["netns", "exec", ...command], {
      stdio: ["ignore", "ignore", "inherit"],
    });
  }

  beforeAll(async () => {
    if (!existsSync(PROGRAMS))
      await runTool("bash", [join(import.meta.dirname, "fetch-resolved.sh"), PROGRAMS]);
    fleet = await NameFleet.open("nr");
    for (const name of ["run/systemd", "systemd"])
      await mkdir(fleet.file(name), { recursive: true });
    const etc = await fleet.withEtc("host", {
      "resolv.conf": `nameserver ${STUB}`,
      "nsswitch.conf": "passwd: files\nhosts: resolve",
      passwd: "root:x:0:0::/root:/bin/sh\nsystemd-resolve:x:990:990::/:/bin/false",
    });
    const script = `mount --bind ${fleet.file("run")} /run
      mount --bind ${fleet.file("systemd")} /etc/systemd
      LD_LIBRARY_PATH=${PROGRAMS} SYSTEMD_LOG_TARGET=console SYSTEMD_LOG_LEVEL=err exec "$@"`;
    wrapper = [...etc, "sh", "-ec", script, "sh"];
    const client = fleet.startPeer(fleet.network.lab.netns("node"), wrapper);
    paths = ([4, 6] as const).flatMap((family) => [
      { title: `the stub, for IPv${family}`, client, resolver: STUB, family },
      { title: `NSS, for IPv${family}`, client, resolver: "system", family },
    ]);
    await startResolved(RESOLVERS.remote[0]);
    await fleet.network.awaitOpening(paths);
    await fleet.launch([], wrapper);
    await fleet.network.awaitLearning(paths);
  }, SETUP_MS);

  afterAll(async () => {
    resolved?.kill("SIGKILL");
    await fleet?.[Symbol.asyncDispose]();
  });

  it.each(Object.entries(ORDINARY_ANSWERS))("%s", (_, write) =>
    expectCase(fleet.network, paths, write),
  );

  it("passes 400 first packets in a row", () =>
    expectCase(fleet.network, Array.from({ length: 100 }, () => paths).flat(), newAddressCase));

  it("trusts no other resolver", async () => {
    const { network } = fleet;
    await network.expectClosed(await network.expectAnswers(network.paths({ other: UNTRUSTED })));
  });

  it("opens a cached answer for a new rule", async () => {
    const { network } = fleet;
    const given: string[] = [];
    for (const path of paths)
      given.push(...(await network.expectAnswers([path], { name: newName("later.test") })));
    await network.expectClosed(given);
    await fleet.allow([...DOMAINS, "*.later.test"]);
    await network.expectOpen(given);
  });

  it("learns from the stub's cache what it missed while it was stopped", async () => {
    const { network } = fleet;
    const [name, addresses] = [newName(), [newAddress()]];
    const ask = () => network.peer("node").call("lookUp", { resolver: STUB, name });
    await network.setNames({ [name]: { addresses } });
    await fleet.signal("SIGTERM");
    expect(await ask()).toMatchObject({ addresses });
    await network.setNames({ [name]: {} });
    await fleet.launch([], wrapper);
    await network.awaitLearning(paths);
    await network.expectClosed(addresses);
    expect(await ask()).toMatchObject({ addresses });
    await network.expectOpen(addresses);
  });

  it("follows a change of the upstream server", async () => {
    const { network } = fleet;
    await startResolved(UNTRUSTED[1]);
    await network.awaitOpening(paths);
    const opened = async () => network.reached(await network.expectAnswers());
    await eventually("the former server opens nothing", opened, (calls) => calls.length === 0);
  });
});
