import { type ChildProcess, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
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
import { runIn } from "../../../support/kernel/packet-probes.ts";
import { kernelSuite } from "../kernel-suite.ts";
import { FETCH_MS, fetchPrograms } from "./programs.ts";

const STUB = "127.0.0.53";
const BUS_CONFIGURATION = `<busconfig><listen>unix:path=/run/dbus/system_bus_socket</listen><auth>EXTERNAL</auth>
<policy context="default"><allow user="*"/><allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy>
</busconfig>`;

kernelSuite("rules by domain name behind systemd-resolved, without --dns-resolvers", () => {
  let fleet: NameFleet;
  let programs: string;
  let resolved: ChildProcess | undefined;
  let bus: ChildProcess | undefined;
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
      join(programs, "systemd-resolved"),
    ];
    resolved = spawn("ip", ["netns", "exec", ...command], {
      stdio: ["ignore", "ignore", "inherit"],
    });
  }

  beforeAll(async () => {
    programs = await fetchPrograms(
      "own",
      "systemd-resolved",
      "libnss-resolve",
      "libsystemd-shared",
      "dbus-daemon",
      "libdbus-1-3",
    );
    fleet = await NameFleet.open();
    for (const name of ["run/systemd", "run/dbus", "systemd"])
      await mkdir(fleet.file(name), { recursive: true });
    const etc = await fleet.withEtc("host", {
      "resolv.conf": `nameserver ${STUB}`,
      "nsswitch.conf": "passwd: files\nhosts: resolve",
      passwd: "root:x:0:0::/root:/bin/sh\nsystemd-resolve:x:990:990::/:/bin/false",
    });
    const script = `mount --bind ${fleet.file("run")} /run
      mount --bind ${fleet.file("systemd")} /etc/systemd
      PATH=${programs}:$PATH LD_LIBRARY_PATH=${programs} SYSTEMD_LOG_TARGET=console SYSTEMD_LOG_LEVEL=err exec "$@"`;
    wrapper = [...etc, "sh", "-ec", script, "sh"];
    await writeFile(fleet.file("bus.conf"), BUS_CONFIGURATION);
    const [program = "", ...args] = [
      ...wrapper,
      "dbus-daemon",
      "--nofork",
      "--config-file",
      fleet.file("bus.conf"),
    ];
    bus = spawn(program, args, { stdio: ["ignore", "ignore", "inherit"] });
    await eventually("the bus listens", () => existsSync(fleet.file("run/dbus/system_bus_socket")));
    const client = fleet.startPeer(fleet.network.lab.netns("node"), wrapper);
    paths = ([4, 6] as const).flatMap((family) => [
      { title: `the stub, for IPv${family}`, client, resolver: STUB, family },
      { title: `NSS, for IPv${family}`, client, resolver: "system", family },
    ]);
    await startResolved(RESOLVERS.remote[0]);
    await fleet.network.awaitOpening(paths);
    await fleet.launch([], wrapper);
    await fleet.network.awaitLearning(paths);
  }, FETCH_MS);

  afterAll(async () => {
    resolved?.kill("SIGKILL");
    bus?.kill("SIGKILL");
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

  it("trusts a link's server for as long as a VPN has set it", async () => {
    const { network } = fleet;
    const resolvectl = (line) =>
      runIn(network.lab.netns("node"), [...wrapper, "resolvectl", ...line.split(" ")]);
    await resolvectl("domain eth0 ~allowed.test");
    await resolvectl(`dns eth0 ${UNTRUSTED[0]}`);
    const listed = await readFile(fleet.file("run/systemd/resolve/resolv.conf"), "utf8");
    expect(listed).not.toContain(UNTRUSTED[0]);
    const direct = network.paths({ link: [UNTRUSTED[0]] });
    await network.awaitOpening([...paths, ...direct]);
    await resolvectl("revert eth0");
    const opened = async () => network.reached(await network.expectAnswers(direct));
    await eventually("the server opens nothing", opened, (calls) => calls.length === 0);
  });

  it("follows a change of the upstream server", async () => {
    const { network } = fleet;
    await startResolved(UNTRUSTED[1]);
    await network.awaitOpening(paths);
    const opened = async () => network.reached(await network.expectAnswers());
    await eventually("the former server opens nothing", opened, (calls) => calls.length === 0);
  });

  it("without a rule, DNS passes only to the upstream server and to a link's", async () => {
    const { network, node } = fleet;
    const dns = (address) => `timeout 1 bash -c ': </dev/tcp/${address}/53' && echo open || true`;
    const expectDns = (address, outcome) =>
      eventually(
        `DNS to ${address}`,
        () => node.sh(dns(address)),
        (text) => text.trim() === outcome,
      );
    const resolvectl = (line) => node.run(...wrapper, "resolvectl", ...line.split(" "));
    await fleet.ringwall("delete ruleset dns-node --wait=90");
    await startResolved(RESOLVERS.remote[0]);
    await network.awaitOpening(paths);
    await expectDns(UNTRUSTED[1], "");
    await expectDns(UNTRUSTED[0], "");
    await resolvectl("domain eth0 ~allowed.test");
    await resolvectl(`dns eth0 ${UNTRUSTED[0]}`);
    await expectDns(UNTRUSTED[0], "open");
    await network.awaitOpening(paths);
    await resolvectl("revert eth0");
    await expectDns(UNTRUSTED[0], "");
    await network.expectAnswers(paths);
  });
});
