import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { NftSession } from "./nftables-session.ts";

/** A fake nft that answers like `nft -i`. As `nft -f -` it saves the script to `piped`. */
const NFT = `#!/bin/sh
case "$*" in
  *-i*)
    while read -r line; do
      case "$line" in
        end_of_answer*) printf 'Error: syntax error\\n%s\\n           ^^^^\\n' "$line" >&2 ;;
        include*) cat load.nft > "$(dirname "$0")/included" ;;
        "note pid"*) echo $$ > "$(dirname "$0")/pid" ;;
        "note home"*) echo "$HOME" > "$(dirname "$0")/home" ;;
        add*) echo "$line" >> "$(dirname "$0")/typed" ;;
      esac
    done ;;
  *) cat > "$(dirname "$0")/piped" ;;
esac
`;

const LONG = "add table inet long\n".repeat(50);

let directory: string;
let session: NftSession;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-nft-"));
  await writeFile(join(directory, "nft"), NFT, { mode: 0o755 });
});

afterEach(async () => {
  session.close();
  await rm(directory, { recursive: true });
});

function open(state: string): NftSession {
  const command = [join(directory, "nft")];
  return new NftSession({ command, directory: join(directory, state), purpose: "load" });
}

describe("NftSession", () => {
  it("sends a short script as one line, so that it is one transaction", async () => {
    session = open("state");
    await session.run("add table inet a\nadd table inet b\n");
    await session.run("add table inet c # why\nadd table inet d\n");
    expect(await readFile(join(directory, "typed"), "utf8")).toBe(
      "add table inet a;add table inet b;\n",
    );
  });

  it("runs nft without a home directory, so that no history file grows", async () => {
    session = open("state");
    await session.run("note home\n");
    expect(await readFile(join(directory, "home"), "utf8")).toBe("/dev/null\n");
  });

  it("passes a long script as a file in the state directory", async () => {
    session = open("state");
    expect(await session.run(LONG)).toEqual({ ok: true, errorText: "" });
    expect(await readFile(join(directory, "included"), "utf8")).toBe(LONG);
  });

  it("pipes the script to nft if the file cannot be written, as on a full disk", async () => {
    session = open("state");
    await mkdir(join(directory, "state", "load.nft"), { recursive: true });
    expect(await session.run(LONG)).toEqual({ ok: true, errorText: "" });
    expect(await readFile(join(directory, "piped"), "utf8")).toBe(LONG);
  });

  it.each([
    ["a large script", () => session.run(LONG.repeat(100))],
    ["an idle minute", () => vi.advanceTimersByTime(60_000)],
  ])("starts another process after %s, to free its memory", async (_, cause) => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    session = open("state");
    const pid = () =>
      session.run("note pid\n").then(() => readFile(join(directory, "pid"), "utf8"));
    const first = await pid();
    await session.run(LONG);
    expect(await pid()).toBe(first);
    await cause();
    expect(await pid()).not.toBe(first);
  });

  it("pipes the script to nft if the state directory cannot be created", async () => {
    await writeFile(join(directory, "in-the-way"), "");
    session = open("in-the-way/state");
    expect(await session.run(LONG)).toEqual({ ok: true, errorText: "" });
    expect(await readFile(join(directory, "piped"), "utf8")).toBe(LONG);
  });
});
