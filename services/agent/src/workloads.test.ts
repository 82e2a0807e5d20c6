import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { formatAlwaysAccept, parseAlwaysAccept } from "@ringwall/agent";
import { defaultsOf } from "@ringwall/bus";
import { describe, expect, it, onTestFinished } from "vitest";
import { AGENT_OPTIONS } from "./options.ts";
import { readListOption, readWorkloads } from "./workloads.ts";

const LIST = "\ufeff# SSH\r\n22/tcp\u00a0# admins\r\n\tudp/53\r\n";

async function listFile(encoding: BufferEncoding, text = LIST): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "ringwall-list-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const file = join(folder, "always-accept");
  await writeFile(file, text, encoding);
  return file;
}

describe("readListOption", () => {
  it("does not take 22/tcp for a path", async () => {
    expect(await readListOption("22/tcp")).toBe("22/tcp");
  });

  it("reads a file with a byte order mark, CRLF, a tab and a no-break space", async () => {
    const text = await readListOption(await listFile("utf8"));
    expect(formatAlwaysAccept(parseAlwaysAccept(text))).toBe("tcp/22,udp/53");
  });

  it("names the encoding as the problem of a UTF-16 file", async () => {
    const file = await listFile("utf16le");
    await expect(readListOption(file)).rejects.toThrow(`${file} is not UTF-8`);
  });
});

describe("readWorkloads", () => {
  it("accepts sample flows only with the file backend", async () => {
    const estate = await listFile("utf8", JSON.stringify([{ workload: "web", sampleFlows: [] }]));
    const options = { ...defaultsOf(AGENT_OPTIONS), backend: "file", estate } as const;
    expect(await readWorkloads(options)).toMatchObject([{ sampleFlows: [] }]);
    await expect(readWorkloads({ ...options, backend: "nftables" })).rejects.toThrow(
      "needs --backend file",
    );
  });
});
