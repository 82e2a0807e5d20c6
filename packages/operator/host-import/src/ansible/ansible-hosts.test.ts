import { describe, expect, it } from "vitest";
import { type AnsibleChoices, readAnsibleHosts } from "./ansible-hosts.ts";
import type { InventoryFiles } from "./variable-files.ts";

const ENV: AnsibleChoices = { vars: new Map([["env", "env"]]), groups: [] };

/** Serves texts by their paths, as the files beside the inventory. */
function filesOf(texts: Readonly<Record<string, string>>): InventoryFiles {
  const below = (folder: string) =>
    Object.keys(texts).flatMap((path) =>
      path.startsWith(`${folder}/`) ? path.slice(folder.length + 1).split("/", 1) : [],
    );
  return {
    listFolder: async (folder) => [...new Set(below(folder))].sort(),
    isFolder: async (path) => below(path).length > 0,
    readText: async (path) => texts[path] ?? "",
  };
}

async function read(text: string, choices: AnsibleChoices = {}, files = {}) {
  const { entries, findings } = await readAnsibleHosts("hosts", text, choices, filesOf(files));
  const hosts = entries.map(({ name, addresses, labels }) => [
    name,
    [...addresses, ...[...labels].map((label) => label.join("=")).sort()].join(" "),
  ]);
  return { hosts: Object.fromEntries(hosts), findings };
}

describe("readAnsibleHosts", () => {
  it.each([
    ["INI", "lone\n[db]\ndb-1 ansible_host=10.0.0.1\n[prod:children]\ndb"],
    [
      "YAML",
      `all:
  hosts: { lone: }
  children:
    prod: { children: { db: { hosts: { db-1: { ansible_host: 10.0.0.1 } } } } }`,
    ],
    [
      "the output of --list",
      JSON.stringify({
        _meta: { hostvars: { "db-1": { ansible_host: "10.0.0.1" } } },
        all: { children: ["ungrouped", "prod"] },
        ungrouped: { hosts: ["lone"] },
        prod: { children: ["db"] },
        db: { hosts: ["db-1"] },
      }),
    ],
  ])("reads addresses and nested groups from %s", async (_format, text) => {
    expect(await read(text)).toEqual({
      hosts: { lone: "", "db-1": "10.0.0.1 group/db=true group/prod=true" },
      findings: [],
    });
  });

  it.each([
    ["web[08:10]:2222", ["web08", "web09", "web10"]],
    ["r[a:b]-[0:4:4]", ["ra-0", "ra-4", "rb-0", "rb-4"]],
    ["[fd00::1]:22", ["fd00::1"]],
  ])("expands the pattern %s", async (pattern, names) => {
    expect(Object.keys((await read(pattern)).hosts)).toEqual(names);
  });

  it("prefers a host's file to its line, that to a group's file, and a child to its parent", async () => {
    const text = `[db]\na env=line\nb env=line\nc\n[web]\nd\n[prod]\ne\n[prod:children]\ndb\nweb
[db:vars]\nenv=child\n[web:vars]\nenv=child\n[prod:vars]\nenv=parent`;
    const files = {
      "host_vars/a.yml": "env: host-file",
      "group_vars/db/1.yml": "env: earlier-file",
      "group_vars/db/2.yml": "env: group-file",
    };
    expect((await read(text, ENV, files)).hosts).toEqual({
      a: "env=host-file",
      b: "env=line",
      c: "env=group-file",
      d: "env=child",
      e: "env=parent",
    });
  });

  it.each([
    ['"{{ stage }}"', "a template"],
    ["[prod, test]", "a list"],
    ["!vault |\n  $ANSIBLE_VAULT;1.1;AES256\n  6162", "encrypted"],
  ])("refuses a host whose chosen variable is %j", async (value, problem) => {
    expect(await read("a\nb env=prod", ENV, { "host_vars/a": `env: ${value}\n` })).toEqual({
      hosts: { b: "env=prod" },
      findings: [
        expect.objectContaining({
          path: "a",
          warning: false,
          message: expect.stringContaining(problem),
        }),
      ],
    });
  });

  it.each<[string, string, AnsibleChoices?]>([
    ["this file is a script", "#!/bin/sh\necho {}"],
    ["ends before it begins", "web[9:1]"],
    ["gives more than", "web[0:9999]-[0:9999]"],
    ["group dbs has no section", "[db]\na\n[prod:children]\ndbs"],
    ["no host has the group dbs", "[db]\na", { groups: ["dbs"] }],
    ["no host has the variable env", "a environment=prod", ENV],
  ])("refuses the whole inventory: %s", async (message, text, choices) => {
    await expect(read(text, choices)).rejects.toThrow(message);
  });

  it("names the line of a syntax error without quoting it, because it may hold a password", async () => {
    const error = await read("a\nb password='hunter2").catch((thrown: unknown) => thrown);
    expect(String(error)).toContain("hosts:2: a quote is not closed");
    expect(String(error)).not.toContain("hunter2");
  });
});
