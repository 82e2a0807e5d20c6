import { expect, it } from "vitest";
import { balancedUdpPorts, listeningPorts } from "./listening-ports.ts";

const HEADER = "  sl  local_address rem_address   st tx_queue rx_queue";
const FILES: Readonly<Record<string, string>> = {
  "/proc/self/net/tcp": [
    HEADER,
    "   0: 00000000:0016 00000000:0000 0A 00000000:00000000",
    "   1: 0100000A:8D88 0200000A:1076 01 00000000:00000000",
  ].join("\n"),
  "/proc/self/net/tcp6": `${HEADER}\n   0: 00000000000000000000000000000000:C350 00000000000000000000000000000000:0000 0A 00000000:00000000\n`,
  "/proc/self/net/udp": `${HEADER}\n  12: 00000000:0035 00000000:0000 07 00000000:00000000\n`,
};

it("listeningPorts returns listening IPv4 and IPv6 ports and ignores connections", async () => {
  const read = (path: string) => {
    const text = FILES[path];
    return text === undefined ? Promise.reject(new Error("ENOENT")) : Promise.resolve(text);
  };
  expect(await listeningPorts(read)).toEqual({ tcp: new Set([22, 50_000]), udp: new Set([53]) });
});

it("balancedUdpPorts reads the UDP services of IPVS, and none without the module", async () => {
  const text = [
    "Prot LocalAddress:Port Scheduler Flags",
    "TCP  0A600001:01BB rr ",
    "UDP  0A60000A:0035 rr ",
    "  -> 0AF40002:14E9      Masq    1      0          0",
    "UDP  [fd00:0000:0000:0000:0000:0000:0000:000a]:0202 rr ",
  ].join("\n");
  expect(await balancedUdpPorts(() => Promise.resolve(text))).toEqual([53, 514]);
  expect(await balancedUdpPorts(() => Promise.reject(new Error("ENOENT")))).toEqual([]);
});
