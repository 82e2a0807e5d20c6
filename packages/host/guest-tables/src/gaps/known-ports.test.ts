import { expect, it } from "vitest";
import { parseDnatRules, parseListeners } from "./docker-survey.ts";
import { findUnknownProxy, updateKnownPorts } from "./known-ports.ts";

const DOCKER = "/system.slice/docker.service";
const SSH = "/system.slice/ssh.service";
const WEB = {
  protocol: "tcp",
  hostAddress: "0.0.0.0",
  hostPort: 8080,
  address: "172.17.0.2",
} as const;

/** Each socket is its address with the port, its inode and its cgroup. */
const listening = (...sockets: readonly (readonly [string, number, string])[]) =>
  parseListeners(
    sockets
      .map(
        ([at, inode, cgroup]) =>
          `tcp LISTEN 0 4096 ${at} *:* ino:${inode} sk:1 cgroup:${cgroup} <->`,
      )
      .join("\n"),
  );
const PROXIES = listening(["0.0.0.0:8080", 1, DOCKER], ["[::]:8080", 2, DOCKER]);
const KNOWN = updateKnownPorts([], { rules: [WEB], listeners: PROXIES });

it.each([
  [
    "iptables",
    `-A DOCKER -i docker0 -j RETURN
-A DOCKER ! -i br-0123456789ab -p tcp -m tcp --dport 8080 -j DNAT --to-destination 172.17.0.2:80
-A DOCKER ! -s fe80::/10 -d fd00::1/128 ! -i docker0 -p udp -m udp --dport 53 -j DNAT --to-destination [fd17::2]:53
-A PREROUTING -p tcp -m tcp --dport 22 -j DNAT --to-destination 172.17.0.2:22`,
  ],
  [
    "nft",
    `\t\tiifname != "docker0" tcp dport 8080 counter packets 0 bytes 0 dnat to 172.17.0.2:80 comment "DNAT"
\t\tip6 saddr != fe80::/10 ip6 daddr fd00::1 udp dport 53 counter dnat to [fd17::2]:53`,
  ],
] as const)("reads Docker's ports from %s", (syntax, text) => {
  expect(parseDnatRules(text, syntax)).toEqual([
    WEB,
    { protocol: "udp", hostAddress: "fd00::1", hostPort: 53, address: "fd17::2" },
  ]);
});

it("adds a port's IPv6 side, unless another service listens there", () => {
  expect(KNOWN.map(({ hostAddress }) => hostAddress)).toEqual(["0.0.0.0", "::"]);
  const listeners = listening(["0.0.0.0:8080", 1, DOCKER], ["[::]:8080", 3, SSH]);
  expect(updateKnownPorts(KNOWN, { rules: [WEB], listeners })).toMatchObject([WEB]);
});

it("keeps a port without a rule until another program or other ports replace it", () => {
  for (const listeners of [PROXIES, [], undefined])
    expect(updateKnownPorts(KNOWN, { rules: undefined, listeners })).toEqual(KNOWN);
  expect(updateKnownPorts(KNOWN, { rules: [], listeners: listening(["*:8080", 3, SSH]) })).toEqual(
    [],
  );
  const moved = updateKnownPorts(KNOWN, { rules: [{ ...WEB, hostPort: 9090 }], listeners: [] });
  expect(moved.map(({ hostPort }) => hostPort)).toEqual([9090, 9090]);
});

it.each([
  ["Docker's IPv6 port without a rule", [WEB], ["[::]:81", 5, DOCKER], DOCKER, 81],
  ["Docker's own API", [WEB], ["*:2376", 5, DOCKER], DOCKER, undefined],
  [
    "Docker's port while its rules are unreadable",
    undefined,
    ["0.0.0.0:81", 5, DOCKER],
    DOCKER,
    81,
  ],
  ["another service's port", undefined, ["0.0.0.0:22", 5, SSH], DOCKER, undefined],
  ["any port if Docker's cgroup is unknown", undefined, ["0.0.0.0:22", 5, SSH], undefined, 22],
  [
    "a socket that is older than the flush",
    undefined,
    ["0.0.0.0:22", 4, SSH],
    undefined,
    undefined,
  ],
  ["a port on loopback", undefined, ["127.0.0.53%lo:53", 5, DOCKER], DOCKER, undefined],
] as const)("decides whether %s may be an unknown proxy", (_, rules, socket, cgroup, port) => {
  const listeners = [...PROXIES, ...listening(socket)];
  expect(findUnknownProxy(KNOWN, { rules, listeners }, cgroup, new Set([4]))?.hostPort).toBe(port);
});
