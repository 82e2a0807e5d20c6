import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { runCommand } from "../../support/cli/command.ts";
import { lacksProgram } from "../../support/cli/shell-command.ts";

type Files = Readonly<Record<string, string | Uint8Array>>;

const INI = "[web-eu]\nweb-[1:1] ansible_host=10.0.0.1 v=\"'1.10'\"\n[prod:children]\nweb-eu\n";
const YAML = `prod:
  children:
    web-eu:
      hosts:
        web-1: { ansible_host: 10.0.0.1, v: !unsafe "1.10" }
`;
const SCRIPT = `#!/bin/sh
echo '{"prod":{"children":["web-eu"]},"web-eu":["web-1"],"_meta":{"hostvars":{"web-1":{"ansible_host":"10.0.0.1","v":"1.10"}}}}'
`;
const VARIABLES = { "group_vars/prod.yml": "env: prod\nhash: 1.0e+999\n" };
const LABELS = { "group/prod": "true", "group/web-eu": "true", v: "1.10" };
const WEB = { id: "web-1", name: "web-1", addresses: ["10.0.0.1"] };

/** Imports `source`, which is the first of `files` by default. */
async function importFiles(files: Files, variables: string, source = Object.keys(files)[0] ?? "") {
  const folder = await mkdtemp(join(tmpdir(), "ringwall-ansible-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    await writeFile(join(folder, path), text, { mode: text === SCRIPT ? 0o700 : 0o600 });
  }
  const args = ["import", "ansible", join(folder, source), "--vars", variables, "--json"];
  const { code, stdout } = await runCommand(args, "", { LC_ALL: "C" });
  return { code, text: stdout.replaceAll(`${folder}/`, "") };
}

describe.skipIf(lacksProgram("ansible-inventory"))("import ansible", () => {
  it.each<[string, Files, string?]>([
    ["INI", { hosts: INI }],
    ["YAML", { "hosts.yml": YAML }],
    ["an extension in upper case", { "hosts.YML": YAML }],
    ["a script", { "hosts.sh": SCRIPT }],
    ["a folder", { "hosts.yml": YAML }, "."],
    ["a byte order mark", { hosts: `\ufeff${INI}` }],
    ["UTF-16", { "hosts.yml": Buffer.from(`\ufeff${YAML}`, "utf16le") }],
  ])("reads %s, with the variables beside it", async (_what, files, source) => {
    const { text } = await importFiles({ ...files, ...VARIABLES }, "v,env", source);
    const hosts = [{ ...WEB, labels: { ...LABELS, env: "prod" } }];
    expect(JSON.parse(text)).toEqual({ hosts, findings: [] });
  });

  it("reads an inventory from stdin", async () => {
    const { stdout } = await runCommand(["import", "ansible", "-", "--vars", "v", "--json"], INI);
    expect(JSON.parse(stdout).hosts).toEqual([{ ...WEB, labels: LABELS }]);
  });

  it.each<[string, Files, string?]>([
    ["hosts:2: Ansible cannot read this: Error parsing host", { hosts: "a\nb password='hunter2" }],
    ["hosts:2: Ansible cannot read this: Expected key=value", { hosts: "a\nb hunter2" }],
    ["hosts:2: Ansible cannot read this: found character", { hosts: "all:\n\tpassword: hunter2" }],
    ["a.yml:2: Ansible", { hosts: "a", "host_vars/a.yml": "v: 1\npassword: hunter2: b\n" }],
    ["b:1: Ansible cannot read this", { a: INI, b: "b hunter2" }, "."],
    ["Skipping unexpected key (b)", { "hosts.yml": `${YAML}  b: { x: y }\n` }],
    ["reads 1.10 as 1.1", { hosts: "a v=1.10" }],
    [
      "ANSIBLE_VAULT_PASSWORD_FILE",
      { hosts: INI, "group_vars/all": "$ANSIBLE_VAULT;1.1;AES256\n00" },
    ],
  ])("refuses with %j, and shows no password", async (message, files, source) => {
    const { code, text } = await importFiles(files, "v", source);
    expect(text).toContain(message);
    expect(text).not.toContain("hunter2");
    expect(code).toBe(3);
  });
});
