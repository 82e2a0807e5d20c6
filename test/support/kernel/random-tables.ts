/** Compares the agent's listing of random tables with nft's. */
import assert from "node:assert/strict";
import { formatIp, parseV4, parseV6 } from "@ringwall/addresses";
import { runNft, TableDriver } from "@ringwall/nftables";
import * as fc from "fast-check";
import { readNftListing } from "./nft-listing.ts";

const group = fc.oneof(fc.constantFrom(0, 0xffff), fc.nat(0xffff));
const ipv4 = fc.tuple(group, group).map(formatIp);
// nft prints the addresses in ::/80 with a dotted end.
const ipv6 = fc
  .tuple(fc.integer({ min: 1, max: 0xffff }), fc.array(group, { minLength: 7, maxLength: 7 }))
  .map((groups) => formatIp(groups.flat()));
const mac = fc
  .uint8Array({ minLength: 6, maxLength: 6 })
  .map((bytes) => Buffer.from(bytes).toString("hex").replace(/..\B/g, "$&:"));
const KEYS = {
  ipv4_addr: ipv4,
  ipv6_addr: ipv6,
  ether_addr: mac,
  inet_proto: fc.nat(255),
  inet_service: fc.nat(0xffff),
  mark: fc.nat(2 ** 31 - 1),
  ifname: fc.stringMatching(/^[a-z][a-z0-9]{0,14}$/).map((name) => `"${name}"`),
};
const comment = fc.option(
  fc.stringMatching(/^[\w /:é-]{1,40}$/).map((text) => ` comment "${text}"`),
  { nil: "", freq: 2 },
);
const packets = fc.nat(2 ** 31 - 1).map((count) => `counter packets ${count * 1000} bytes 1`);
const verdict = fc.constantFrom("accept", "drop", "return", "jump target", "goto target");
const elementsOf = (elements: readonly string[]) =>
  elements.length === 0 ? "" : ` elements = { ${elements.join(", ")} };`;

const plainSet = fc
  .tuple(
    fc.array(fc.constantFrom(...(Object.keys(KEYS) as (keyof typeof KEYS)[])), {
      minLength: 1,
      maxLength: 3,
    }),
    fc.constantFrom("set", "counted", "map"),
  )
  .chain(([types, kind]) => {
    const key = fc
      .tuple(...types.map((type): fc.Arbitrary<unknown> => KEYS[type]))
      .map((parts) => parts.join(" . "));
    const rest = {
      set: comment,
      counted: packets.map((text) => ` ${text}`),
      map: verdict.map((text) => ` : ${text}`),
    }[kind];
    const options = { set: ";", counted: "; counter;", map: " : verdict;" }[kind];
    return fc
      .uniqueArray(fc.tuple(key, rest), {
        selector: ([each]) => each,
        maxLength: 600,
        size: "large",
      })
      .map(
        (elements) => (name: string) =>
          `${kind === "map" ? "map" : "set"} ${name} { type ${types.join(" . ")}${options}${elementsOf(elements.map((each) => each.join("")))} }`,
      );
  });

const numberOf = (address: string) => parseV6(address) ?? BigInt(parseV4(address));
const intervalSet = fc.constantFrom("ipv4_addr", "ipv6_addr").chain((type) =>
  fc.uniqueArray(KEYS[type], { maxLength: 30 }).map((addresses) => {
    addresses.sort((a, b) => (numberOf(a) < numberOf(b) ? -1 : 1));
    const ranges = addresses.flatMap((first, at) =>
      at % 2 ? [] : addresses[at + 1] ? `${first}-${addresses[at + 1]}` : first,
    );
    return (name: string) => `set ${name} { type ${type}; flags interval;${elementsOf(ranges)} }`;
  }),
);

const rule = fc
  .tuple(
    fc.constantFrom("tcp dport { 1, 5-9 }", "ip saddr 10.0.0.0/8", "meta mark 1"),
    fc.option(packets, { nil: "" }),
    verdict,
    comment,
  )
  .map((parts) => parts.join(" "));
const chain = fc.tuple(fc.boolean(), fc.array(rule, { maxLength: 20 })).map(
  ([isBase, rules]) =>
    (name: string) =>
      [`chain ${name} {`, isBase ? "type filter hook forward priority 0;" : "", ...rules, "}"].join(
        "\n",
      ),
);
const tables = fc.tuple(
  fc.constantFrom("inet", "bridge"),
  fc.array(fc.oneof(plainSet, plainSet, intervalSet, chain), { minLength: 1, maxLength: 8 }),
);

/** nft prints a range as an address or a prefix if it can, and also prints a counter's bytes. */
function normalize(element: ReturnType<typeof JSON.parse>, isInterval: boolean): string {
  if (!isInterval)
    return JSON.stringify(element, (key, value) => (key === "bytes" ? undefined : value));
  if (element.range) return element.range.map(numberOf).join();
  const { addr, len } = element.prefix ?? { addr: element };
  const bits = addr.includes(":") ? 128 : 32;
  return [numberOf(addr), numberOf(addr) + 2n ** BigInt(bits - (len ?? bits)) - 1n].join();
}

export async function listsLikeNft(nft: readonly string[], numRuns: number): Promise<void> {
  const property = fc.property(tables, async ([family, parts]) => {
    const table = `${family} drawn`;
    const contents = parts.map((part, at) => part(`n${at}`));
    const script = `table ${table}\ndelete table ${table}\ntable ${table} {\nchain target { }\n${contents.join("\n")}\n}\n`;
    assert.equal((await runNft(nft, ["-f", "-"], script)).errorText, "");
    const { lister } = new TableDriver({ table, nft });
    const ours = await lister.listFull().finally(() => lister.close());
    assert(ours);
    const theirs = readNftListing((await runNft(nft, ["-j", "-n", "list", "table", table])).output);
    const [actual, expected] = [ours, theirs].map(({ chains, rules, members }) => ({
      chains,
      rules,
      members: new Map(
        Array.from(members, ([name, elements]) => {
          const isInterval = contents[Number(name.slice(1))]?.includes("flags interval") === true;
          return [name, elements.map((each) => normalize(each, isInterval)).sort()];
        }),
      ),
    }));
    assert.deepEqual(actual, expected);
  });
  await fc.assert(property, { numRuns, endOnFailure: true });
}
