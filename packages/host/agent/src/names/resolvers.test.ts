import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { createResolverReader, parseResolvers } from "./resolvers.ts";

const many = (count: number) => Array.from({ length: count }, (_, index) => `10.0.0.${index + 1}`);

function createFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "ringwall-resolvers-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

it("a list of resolvers replaces the system's, unless it has the word auto", () => {
  expect(parseResolvers("10.0.0.1, FD00:0::1,::ffff:10.0.0.1")).toEqual({
    addresses: ["10.0.0.1", "fd00::1"],
    files: [],
  });
  for (const text of ["", "auto", "10.0.0.1,auto"])
    expect(parseResolvers(text).files).toContain("/etc/resolv.conf");
});

it.each(["dns.example.com", "10.0.0.0/8", "10.0.0.1:53", "0.0.0.0", "::"])(
  "%s is refused as a resolver",
  (text) => {
    expect(() => parseResolvers(text)).toThrow(`--dns-resolvers: "${text}" is neither`);
  },
);

it("at most 16 resolvers are trusted, and listed ones come first", () => {
  expect(() => parseResolvers(many(17).join())).toThrow("at most 16 addresses, not 17");
  const file = join(createFolder(), "resolv.conf");
  writeFileSync(
    file,
    many(20)
      .map((each) => `nameserver ${each}\n`)
      .join(""),
  );
  const read = createResolverReader({ addresses: ["192.0.2.1"], files: [file] });
  expect(read()).toEqual([...many(15), "192.0.2.1"].sort());
});

it("resolvers follow a linked file that appears late, is rewritten and disappears", () => {
  const folder = createFolder();
  const [link, file] = [join(folder, "resolv.conf"), join(folder, "run/resolv.conf")];
  symlinkSync(file, link);
  const read = createResolverReader({ addresses: [], files: [link] });
  expect(read()).toEqual([]);
  mkdirSync(join(folder, "run"));
  writeFileSync(
    file,
    "#nameserver 10.9.9.9\nnameserver\t10.0.0.1 # a\nnameserver x\nnameserver fe80::1%eth0",
  );
  expect(read()).toEqual(["10.0.0.1", "fe80::1"]);
  writeFileSync(file, "");
  expect(read()).toEqual(["10.0.0.1", "fe80::1"]);
  writeFileSync(file, "nameserver 10.0.0.2\n");
  expect(read()).toEqual(["10.0.0.2"]);
  rmSync(file);
  expect([read(), read()]).toEqual([["10.0.0.2"], []]);
});
