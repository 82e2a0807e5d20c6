import { spawn } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { NameFleet, TRUST_ALL } from "../../../support/dns/name-fleet.ts";
import {
  type NameNetwork,
  newAddress,
  newName,
  OTHER_SOFTWARE,
  PORTS,
  RESOLVERS,
} from "../../../support/dns/name-network.ts";
import { ADDRESSES } from "../../../support/kernel/guest-lab.ts";
import { kernelSuite } from "../kernel-suite.ts";
import { FETCH_MS, fetchPrograms } from "./programs.ts";

const [resolver] = RESOLVERS.remote;
const ARGS = [...TRUST_ALL, "--dns-grace", "4s"];
const WEB_RULE = `kind: Ruleset
name: web
scope: names=yes
outbound:
  - peers: [{ domain: exact.test }, { domain: "*.allowed.test" }, { domain: "*.nodes.test" }]
    entries: [{ protocol: tcp, ports: [80] }]
`;

kernelSuite("rules by domain name with real programs in a guest", () => {
  let fleet: NameFleet;
  let network: NameNetwork;
  let programs: string;

  /** Starts a program with a configuration file, until the test ends. */
  async function start(program, flags, configuration) {
    const file = fleet.file(`${program}.conf`);
    await writeFile(file, configuration);
    const etc = await fleet.withEtc(program, {
      "resolv.conf": `nameserver ${resolver}`,
      "nsswitch.conf": "passwd: files\ngroup: files\nhosts: dns",
    });
    const child = spawn(
      "ip",
      [
        "netns",
        "exec",
        network.lab.netns("routed1"),
        ...etc,
        join(programs, program),
        ...flags,
        file,
      ],
      {
        env: { ...process.env, LD_LIBRARY_PATH: programs },
        stdio: ["ignore", "ignore", "inherit"],
      },
    );
    onTestFinished(() => void child.kill("SIGKILL"));
  }

  const statusOf = (path) =>
    network.lab.sh(
      "routed1",
      `curl -s -m 30 -o /dev/null -w '%{http_code}' http://127.0.0.1:8000/${path} || true`,
    );
  const untilServed = (path) =>
    eventually(
      `/${path} is served`,
      () => statusOf(path),
      (status) => status === "200",
    );

  beforeAll(async () => {
    programs = await fetchPrograms(
      // The names of these libraries differ in other releases.
      "bookworm",
      ...["nginx", "haproxy", "liblua5.3-0", "libopentracing-c-wrapper0", "libopentracing1"],
      ...["unbound", "libevent-2.1-7", "libprotobuf-c1", "libpython3.11", "libnghttp2-14"],
    );
    fleet = await NameFleet.open(undefined, ARGS);
    network = fleet.network;
    await network.peer("far").call("serveHttp", ADDRESSES.far, 80);
    await fleet.apply(WEB_RULE, "--wait=90");
  }, FETCH_MS);

  afterAll(() => fleet?.[Symbol.asyncDispose]());

  it("nginx, which resolves once, keeps its upstreams through busy and idle times and an agent's restart", async () => {
    const [name, address] = [newName(), newAddress()];
    await network.setNames({
      "exact.test": { addresses: [newAddress()], ttl: 1 },
      [name]: { addresses: [address], ttl: 1 },
    });
    const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
      (kind) => `${kind}_temp_path ${fleet.file(kind)};`,
    );
    await start(
      "nginx",
      ["-e", "stderr", "-c"],
      `daemon off; master_process off; user root; pid ${fleet.file("nginx.pid")}; events {}
      http { access_log off; ${temporary.join(" ")} server { listen 127.0.0.1:8000;
        location /exact { proxy_pass http://exact.test; } location /wildcard { proxy_pass http://${name}; } } }`,
    );
    await untilServed("wildcard");
    for (let second = 0; second < 12; second += 1) {
      expect([await statusOf("exact"), await statusOf("wildcard")]).toEqual(["200", "200"]);
      await sleep(1000);
    }
    for (const meanwhile of [() => {}, () => fleet.start(ARGS)]) {
      await eventually(
        "the idle name expires",
        () => fleet.learned(address),
        ({ names }) => names.length === 0,
      );
      await meanwhile();
      expect([await statusOf("wildcard"), await statusOf("exact")]).toEqual(["200", "200"]);
    }
  });

  it.each([
    ["in the service's domain", "allowed.test"],
    ["in another domain", "nodes.test"],
  ])("HAProxy reaches an SRV target %s", async (_, domain) => {
    const target = newName(domain);
    await network.setNames({
      "_api._tcp.allowed.test": { srv: [target] },
      [target]: { addresses: [newAddress()] },
    });
    await start(
      "haproxy",
      ["-db", "-q", "-f"],
      `global
      maxconn 10
    resolvers trusted
      nameserver one ${resolver}:53
    listen api
      mode http
      bind 127.0.0.1:8000
      timeout connect 5s
      timeout client 30s
      timeout server 30s
      server-template node 1 _api._tcp.allowed.test resolvers trusted resolve-prefer ipv4 init-addr none\n`,
    );
    await untilServed("");
  });

  it("unbound, on one TCP connection, opens new names after a flush and after a restart", async () => {
    await start(
      "unbound",
      ["-d", "-c"],
      `server:
      interface: 127.0.0.1
      username: ""
      chroot: ""
      pidfile: ""
      directory: "/"
      use-syslog: no
      verbosity: 0
      module-config: iterator
      local-zone: "test." nodefault
      tcp-upstream: yes
    forward-zone:
      name: "."
      forward-addr: ${resolver}\n`,
    );
    const path = {
      title: "unbound",
      client: network.peer("routed1"),
      resolver: "127.0.0.1",
      family: 4,
    };
    await network.awaitOpening([path]);
    for (const disturb of [
      () => network.lab.nft("node", `flush ruleset\n${OTHER_SOFTWARE}`),
      () => fleet.start(ARGS),
    ]) {
      await disturb();
      await network.awaitLearning();
      for (let call = 0; call < 5; call += 1)
        expect((await network.lookUpNew(path, { port: PORTS.allowed })).reached).toHaveLength(1);
    }
  });
});
