import { execFile } from "node:child_process";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { runCommand } from "../../support/cli/command.ts";
import { lacksProgram } from "../../support/cli/shell-command.ts";

const VARIABLES = ["env", "tier", "zone", "ansible_port"];

const INI = `
; hosts before the first section are ungrouped
lone ansible_host=192.0.2.1
web01 zone=first
192.0.2.[8:9]:2200
[web] # a comment
web[01:03].example.com:2222 tier="front" note='two words' # a comment
web01 zone=second
[db]
db-[a:e:2]-[:1] ansible_host=db.example.com
db-a-0 ansible_host=2001:db8::5 env="'quoted'" tier=None
[2001:db8::6]:22
[east:children]
web
[prod:children]
east
db
web
[east]
db-c-1
[alpha]
db-e-[0:1]
[beta]
db-e-[0:1]
[alpha:vars]
ansible_group_priority=5
zone=alpha
[beta:vars]
zone=beta
[all:vars]
env = default
zone="any" # a comment
[ungrouped:vars]
tier=none
[prod:vars]
env=prod
tier=3
[east:vars]
env=east
[db:vars]
env=db
[web:vars]
env=web
`;

const YAML = `
all:
  hosts:
    lone: { ansible_host: 192.0.2.1 }
  vars: &defaults { env: default, zone: any }
  children:
    prod:
      vars: { env: prod, tier: 3 }
      children:
        web:
          hosts:
            web[8:11].example.com:2222: &front
              tier: front
            web01:
              <<: [*front, *defaults]
              zone: !unsafe own
        db:
east:
  children: { web: }
  vars: { env: east }
db:
  hosts:
    db-[a:c]-0:
    db-a-0: { ansible_host: "2001:db8::5", tier: ~ }
`;

const VARIABLE_FILES = {
  "group_vars/all.yml": "zone: all-file\n",
  "group_vars/prod/10-first.yml": "env: first\ntier: prod-file\n",
  "group_vars/prod/20-second": "env: second\n",
  "group_vars/prod/notes.txt": "env: ignored\n",
  "group_vars/db": "env: db-file\n",
  "group_vars/db.yml": "env: shadowed\n",
  "group_vars/web.yaml": "---\n# empty\n",
  "host_vars/web01.json": '{ "zone": "host-file", "ansible_host": "192.0.2.7" }',
};

type Values = Readonly<Record<string, string | number | null | { __ansible_unsafe: string }>>;
type Groups = Readonly<Record<string, { hosts?: string[]; children?: string[] }>>;

/** Derives each host's labels and addresses from Ansible's own listing. */
function expectedHosts(listing: string) {
  const { _meta, ...rest } = JSON.parse(listing);
  const groups: Groups = rest;
  const members = (group: string): string[] => [
    ...(groups[group]?.hosts ?? []),
    ...(groups[group]?.children ?? []).flatMap(members),
  ];
  const named = Object.keys(groups).filter((group) => !["all", "ungrouped"].includes(group));
  return Object.fromEntries(
    members("all").map((name) => {
      const values: Values = _meta.hostvars[name] ?? {};
      const labels = Object.fromEntries([
        ...named.filter((g) => members(g).includes(name)).map((g) => [`group/${g}`, "true"]),
        ...VARIABLES.flatMap((key) => {
          const value = values[key] ?? null;
          if (value === null) return [];
          return [[key, typeof value === "object" ? value.__ansible_unsafe : String(value)]];
        }),
      ]);
      const target = String(values.ansible_host ?? name);
      return [name, { labels, addresses: /^(192|2001)\b/.test(target) ? [target] : [] }];
    }),
  );
}

async function importedHosts(file: string, stdin = "") {
  const options = ["--json", "--full-names", "--vars", VARIABLES.join()];
  const { code, stdout } = await runCommand(["import", "ansible", file, ...options], stdin);
  expect(code, stdout).toBe(0);
  const hosts: { name: string; labels: object; addresses: string[] }[] = JSON.parse(stdout).hosts;
  return Object.fromEntries(
    hosts.map(({ name, labels, addresses }) => [name, { labels, addresses }]),
  );
}

it.skipIf(lacksProgram("ansible-inventory")).each([
  ["an INI inventory", "hosts", { hosts: INI }],
  ["an INI inventory with variable files", "hosts", { hosts: INI, ...VARIABLE_FILES }],
  ["a YAML inventory", "hosts.yml", { "hosts.yml": YAML }],
  ["a YAML inventory with variable files", "hosts.yml", { "hosts.yml": YAML, ...VARIABLE_FILES }],
])("import ansible agrees with ansible-inventory on %s", async (_what, name, files) => {
  const folder = await mkdtemp(join(tmpdir(), "ringwall-ansible-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    await writeFile(join(folder, path), text);
  }
  const { stdout } = await promisify(execFile)("ansible-inventory", ["-i", name, "--list"], {
    cwd: folder,
    env: { PATH: process.env.PATH, HOME: folder, LC_ALL: "C.UTF-8" },
  });
  const expected = expectedHosts(stdout);
  expect(Object.keys(expected).length).toBeGreaterThan(8);
  expect(await importedHosts(join(folder, name))).toEqual(expected);
  expect(await importedHosts("-", stdout)).toEqual(expected);
});
