import { resolve } from "node:path";
import { splitShellWords } from "@ringwall/text-formats/shell-words";
import { describe, expect, it } from "vitest";
import { DEV_KEYS } from "../../../connection/context.ts";
import { cliInvocation } from "./try-commands.ts";

describe("cliInvocation", () => {
  it.each([
    ["the default keys", DEV_KEYS, []],
    ["keys below the working directory", "state/admin", ["--context", "state/admin"]],
    ["keys elsewhere", "../state/admin", ["--context", resolve("../state/admin")]],
    ["a path with a space", "my state/admin", ["--context", "my state/admin"]],
  ])("names %s so that a shell reads them", (_, keys, flags) => {
    const { words } = splitShellWords(cliInvocation({ keys: resolve(keys), prefix: "rw" }));
    expect(words).toEqual(["npx", "ringwall", ...flags]);
  });
});
