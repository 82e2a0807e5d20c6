/** What the netlink sockets do with refusals, malformed answers and signals. */
import { execFileSync } from "node:child_process";
import { readdirSync, readlinkSync } from "node:fs";
import { inNetns, Netlab } from "@ringwall/devenv";
import {
  EventSocket,
  encodeMessage,
  encodeNetfilterMessage,
  FLAG,
  netnsOf,
  ReusedSocket,
  readAttributes,
  withSocket,
} from "@ringwall/netlink";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { runIn } from "../../support/kernel/packet-probes.ts";
import { kernelSuite } from "./kernel-suite.ts";

const dumpLinks = () => encodeMessage(18, FLAG.dump, [Buffer.alloc(16)]);
const decodeGarbage = () => void readAttributes(Buffer.of(2, 0, 1, 0));

kernelSuite("netlink sockets", () => {
  let lab: Netlab;
  let name: string;
  let netns: string;

  beforeAll(async () => {
    lab = await Netlab.open("ns");
    ({ netns: name } = await lab.addHost("host", []));
    netns = netnsOf(inNetns(name, ["nft"]));
    const links = Array.from({ length: 200 }, (_, at) => `link add br${at} type bridge\n`);
    await runIn(name, ["ip", "-batch", "-"], links.join(""));
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  const countLinks = async (socket, isQuick = false) => {
    let count = 0;
    await socket.dump(
      dumpLinks(),
      () => {
        count += 1;
      },
      { isQuick },
    );
    return count;
  };

  it("read a dump of many datagrams under a stream of signals, and leave this thread's namespace", async () => {
    const own = readlinkSync("/proc/thread-self/ns/net");
    const ignore = () => undefined;
    process.on("SIGWINCH", ignore);
    const signals = setInterval(() => process.kill(process.pid, "SIGWINCH"), 0);
    onTestFinished(() => {
      clearInterval(signals);
      process.off("SIGWINCH", ignore);
    });
    const expected = JSON.parse(await runIn(name, ["ip", "-json", "link"])).length;
    for (let round = 0; round < 40; round += 1)
      expect(
        await withSocket("route", netns, (socket) => countLinks(socket, round % 2 === 0)),
      ).toBe(expected);
    expect(readlinkSync("/proc/thread-self/ns/net")).toBe(own);
  });

  it("name each request that the kernel does not know", async () => {
    const [known, unknown] = [0xa10, 0xaff].map((type) => () => encodeNetfilterMessage({ type }));
    const { replies, failures } = await withSocket("netfilter", netns, (socket) =>
      socket.send([unknown(), known(), unknown()]),
    );
    expect(replies).toHaveLength(1);
    expect(failures.map(({ index, error }) => [index, error.errno])).toEqual([
      [0, "EINVAL"],
      [2, "EINVAL"],
    ]);
  });

  it("give an error for a malformed answer, and never take its rest for the next one", async () => {
    const reused = new ReusedSocket("route", netns);
    onTestFinished(() => reused.release());
    const all = await reused.use(countLinks);
    await expect(
      reused.use((socket) => socket.dump(dumpLinks(), decodeGarbage)),
    ).rejects.toMatchObject({ errno: "EBADMSG" });
    expect(await reused.use(countLinks)).toBe(all);
  });

  it("report a malformed event and an overflow as a loss, and go on", async () => {
    const losses: string[] = [];
    let receive = decodeGarbage;
    const socket = new EventSocket({
      protocol: "route",
      netns,
      groups: [1],
      bufferBytes: 8192,
      receive: () => receive(),
      lost: ({ errno }) => losses.push(errno),
    });
    onTestFinished(() => socket.close());
    await runIn(name, ["ip", "link", "set", "br0", "mtu", "1400"]);
    await eventually("the malformed event is reported", () => losses.includes("EBADMSG"));
    let events = 0;
    receive = () => {
      events += 1;
    };
    const changes = Array.from({ length: 200 }, (_, at) => `link set br${at} mtu 1300\n`);
    execFileSync("ip", ["-n", name, "-batch", "-"], { input: changes.join("") });
    await eventually("the overflow is reported", () => losses.includes("ENOBUFS"));
    events = 0;
    await runIn(name, ["ip", "link", "set", "br0", "mtu", "1500"]);
    await eventually("a later event arrives", () => events > 0);
  });

  it("leave no descriptor open", async () => {
    const count = () => readdirSync("/proc/self/fd").length;
    const before = count();
    for (let round = 0; round < 100; round += 1) {
      await withSocket("route", netns, countLinks);
      await withSocket("route", "/run/netns/missing", countLinks).catch(() => undefined);
      await new EventSocket({ protocol: "route", netns, receive() {}, lost() {} }).close();
    }
    await eventually("all are closed", () => count() <= before);
  });
});
