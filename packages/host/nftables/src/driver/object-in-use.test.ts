import { tmpdir } from "node:os";
import { describe, expect, it, onTestFinished } from "vitest";
import { NftSession } from "./nftables-session.ts";
import { detectHostError } from "./run-nft.ts";

const BUSY = "Error: Could not process rule: Device or resource busy";

/** Refuses deletions as nft does, and pauses so that the first line is read on its own. */
const NFT = `while read -r line; do
  case $line in
    delete*) echo "${BUSY}"; sleep 0.2; printf '%s\\n^\\n' "$line" ;;
    ?*) printf 'Error: syntax error\\n%s\\n^\\n' "$line" ;;
  esac
done >&2; exit 1`;

describe("the deletion of a set that is in use", () => {
  it.each([
    ["a session", tmpdir()],
    ["its own process", undefined],
  ])("is a refusal in %s, so that a full load can follow", async (_, directory) => {
    const session = new NftSession({
      command: ["sh", "-c", NFT, "nft"],
      directory,
      purpose: "load",
    });
    onTestFinished(() => session.close());
    expect(await session.run("delete set inet t s\n")).toEqual({
      ok: false,
      errorText: expect.stringContaining(BUSY),
    });
  });

  it("is told apart from a busy host", () => {
    expect(detectHostError(["nft"], `${BUSY}\nadd table inet t\n^`)?.code).toBe(
      "backend-unavailable",
    );
  });
});
