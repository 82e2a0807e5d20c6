import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { Readable } from "node:stream";
import { readDocument } from "@ringwall/policy";
import { describe, expect, it, onTestFinished } from "vitest";
import { runCli } from "../../testing/index.ts";

type Files = Readonly<Record<string, string | Uint8Array>>;

/** Imports the first of `files`. Connecting to a control plane fails. */
async function importFiles(format: string, files: Files, ...options: readonly string[]) {
  const folder = await mkdtemp(join(tmpdir(), "ringwall-import-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  for (const [name, content] of Object.entries(files)) {
    await mkdir(dirname(join(folder, name)), { recursive: true });
    await writeFile(join(folder, name), content);
  }
  const file = join(folder, Object.keys(files)[0] ?? "");
  const { code, stdout, stderr } = await runCli(["import", format, file, ...options]);
  return { code, stdout, stderr: stderr.replaceAll(`${folder}/`, "") };
}

async function hostsOf(format: string, files: Files, ...options: readonly string[]) {
  const { code, stdout } = await importFiles(format, files, "--json", ...options);
  expect(code, stdout).toBe(0);
  return JSON.parse(stdout).hosts;
}

describe("ringwall import csv", () => {
  const PLAIN = "hostname,ip,role\nweb-1,10.0.0.1 10.0.0.2,web\n";
  const WEB = { id: "web-1", addresses: ["10.0.0.1", "10.0.0.2"], labels: { role: "web" } };

  it.each<[string, string | Uint8Array]>([
    ["commas", PLAIN],
    ["semicolons, a BOM and CRLF", "\ufeffhostname;ip;role\r\nweb-1;10.0.0.1, 10.0.0.2;web\r\n"],
    ["tabs in UTF-16", Buffer.from(`\ufeff${PLAIN.replaceAll(",", "\t")}`, "utf16le")],
    ["a title and empty rows", `Name,"Fleet export",\n\n,,\n${PLAIN}\n,,\n`],
    ["other titles", "Role, HOST NAME ,IP Address\nweb,Web-1.example.com,10.0.0.2/24|10.0.0.1"],
    ["quoted cells", '"hostname","ip","role"\n"web-1","10.0.0.1,\n10.0.0.2", "web"\n'],
    ["margins", ",name,ipv4,ip 2,role,\n,web-1,10.0.0.1,10.0.0.2,web,\n"],
    ["one row for each address", "host,ip,role\nweb-1,10.0.0.1,web\nweb-1,10.0.0.2,web\n"],
  ])("reads a file with %s", async (_what, text) => {
    expect(await hostsOf("csv", { "h.csv": text })).toEqual([{ ...WEB, name: expect.any(String) }]);
  });

  it("does not take a title for the header of a file without addresses", async () => {
    const files = { "h.csv": "Name;Export\nHostname;Role\nweb-1;web\n" };
    expect(await hostsOf("csv", files)).toEqual([{ ...WEB, name: "web-1", addresses: [] }]);
  });

  it("prints documents that keep every value as typed", async () => {
    const text = "host,version,zone,public,constructor,empty\n010,1.10,1e3,no,null,\n";
    const { stdout } = await importFiles("csv", { "h.csv": text });
    const labels = { version: "1.10", zone: "1e3", public: "no", constructor: "null" };
    expect(readDocument(stdout, "").document?.spec).toEqual({
      name: "010",
      workload: "010",
      labels,
    });
  });

  it("reads the columns that the options choose", async () => {
    const text = "CI,Mgmt,Environment,Notes\nweb-1.example.com,10.0.0.1,prod,free text\n";
    const options = ["--name-column", "ci", "--address-columns", "mgmt", "--full-names"];
    expect(
      await hostsOf("csv", { "h.csv": text }, ...options, "--labels", "env=environment"),
    ).toMatchObject([
      { id: "web-1-example-com", addresses: ["10.0.0.1"], labels: { env: "prod" } },
    ]);
  });

  it("names every unusable row, and imports the others only with --skip-invalid", async () => {
    const rows = [
      ...["Export", "host,ip,role", 'good,"10.0.0.1\n10.0.0.2",web', "", ",10.0.0.3,web"],
      ...["a,10.0.0.256,web", "b,,Web!", "c,,web,extra", "d", "e.x,,web", "e.y,,web"],
      ...["f,,web", "f,,db"],
    ];
    const files = { "h.csv": rows.join("\r\n") };
    const refused = await importFiles("csv", files, "--apply");
    expect(refused).toMatchObject({ code: 3, stdout: "" });
    expect(refused.stderr.match(/(?<=^h\.csv:)\d+: \S+/gm)).toEqual([
      ...["1: warning[row]", "6: error[host-name]", "7: error[address]", "8: error[label-value]"],
      ...["9: error[row]", "10: error[row]", "12: error[duplicate]", "14: error[duplicate]"],
    ]);
    const skipped = await importFiles("csv", files, "--skip-invalid");
    expect(skipped.stdout.match(/^workload: .*/gm)).toEqual(["workload: good"]);
    expect(skipped.stderr.match(/skipped: /g)).toHaveLength(8);
  });

  it.each([
    ["web-1,10.0.0.1\n", "found no header"],
    ["host,ip\n", "no hosts"],
    ['host,note\na,x\nb,"open\nc,x\n', "h.csv:3: a quote is misplaced"],
    ["host,Role,role\na,x,y\n", '"Role" and "role" would both become the label role'],
    ["host,Size (GB),size-gb\na,1,2\n", "would both become the label size-gb"],
    ["host,ip\na,10.0.0.1 - 10.0.0.9\n", '"-" is not an IP address'],
    ["name,serial\na,1\na,2\n", "choose unique names with --name-column"],
  ])("refuses %j: %s", async (text, message) => {
    const stderr = expect.stringContaining(message);
    expect(await importFiles("csv", { "h.csv": text })).toEqual({ code: 3, stdout: "", stderr });
  });
});

// test/system/operations/ansible-inventory.test.ts runs Ansible itself.
describe("ringwall import ansible", () => {
  const listing = (variables: string, groups = '"web":{"hosts":["a"]}') => ({
    "list.json": `{"_meta":{"hostvars":{"a":{${variables}}}},${groups}}`,
  });

  it("labels hosts with their groups and chosen variables", async () => {
    const files = listing(
      '"ansible_host":"10.0.0.1","_tier":12345678901234567890,"v":{"__ansible_unsafe":"1.10"},"hash": Infinity,\n"secret":"x"',
      '"prod":{"children":["Büro"]},"Büro":{"hosts":["a","b"],"children":["prod"]}',
    );
    const groups = { "group/prod": "true", "group/buro": "true" };
    const labels = { ...groups, version: "1.10", tier: "12345678901234567890" };
    expect(await hostsOf("ansible", files, "--vars", "version=v,_tier")).toEqual([
      { id: "a", name: "a", addresses: ["10.0.0.1"], labels },
      { id: "b", name: "b", addresses: [], labels: groups },
    ]);
  });

  it("keeps only the chosen groups, and drops addresses on request", async () => {
    const files = listing('"ansible_host":"10.0.0.1"', '"x":{"hosts":["a"]},"y":{"hosts":["a"]}');
    expect(await hostsOf("ansible", files, "--groups", "y", "--no-addresses")).toEqual([
      { id: "a", name: "a", addresses: [], labels: { "group/y": "true" } },
    ]);
  });

  it("warns if a host's address is a template", async () => {
    const { code, stderr } = await importFiles("ansible", listing('"ansible_host":"{{ ip }}"'));
    expect(code).toBe(0);
    expect(stderr).toContain("warning[address] a: no address: ansible_host is a template");
  });

  it.each([
    ['"role":"{{ x }}"', "error[variable] a: role is a template"],
    ['"role":["x"]', "role is a list"],
    ['"role":1.1', "reads 1.10 as 1.1; quote it"],
    ['"role":{"__ansible_vault":"hunter2"}', "role is encrypted"],
    ['"role":"x","ansible_host":"10.0.0.300"', '"10.0.0.300" is not an IP address'],
    ['"role":"x","ansible_host":"2001:db8::g"', '"2001:db8::g" is not an IP address'],
    ['"rol":"x"', "no host has the variable role"],
    ['"password":hunter2', "not valid JSON"],
  ])("refuses %s: %s", async (variables, message) => {
    const { code, stdout, stderr } = await importFiles(
      "ansible",
      listing(variables),
      "--vars",
      "role",
    );
    expect(stderr).toContain(message);
    expect(stderr).not.toContain("hunter2");
    expect({ failed: code > 1, stdout }).toEqual({ failed: true, stdout: "" });
  });

  it.each([
    ["a\nb env=prod\u00a0role=web", 2],
    ["all:\n  hosts:\n\u00a0 \u00a0 a:", 3],
  ])("names the no-break space that Ansible would misread in %j", async (hosts, line) => {
    const { stderr } = await importFiles("ansible", { hosts });
    expect(stderr).toContain(`hosts:${line}: replace a no-break space (U+00A0)`);
  });

  it("says that Ansible is missing", async () => {
    const stdin = Readable.from(["[web]\na\n"]);
    const environment = { PATH: import.meta.dirname };
    const { code, stderr } = await runCli(["import", "ansible", "-"], { stdin, environment });
    expect(code).toBe(2);
    expect(stderr).toMatch(/needs the program ansible-inventory.*install ansible-core/s);
  });
});

/** Each builds an inventory whose hosts h0, h1 and so on have the given roles. */
const WRITERS: Readonly<Record<string, (roles: readonly string[]) => string>> = {
  "h.csv": (roles) => `host,role\n${roles.map((role, n) => `h${n},"${role}"\n`).join("")}`,
  "h.json": (roles) =>
    `{"_meta":{"hostvars":{${roles.map((role, n) => `"h${n}":{"role":"${role}"}`)}}}}`,
};

describe.each(Object.entries(WRITERS))("exported values in %s", (name, write) => {
  const importRoles = (roles: readonly string[], ...options: readonly string[]) =>
    name === "h.csv"
      ? importFiles("csv", { [name]: write(roles) }, ...options)
      : importFiles("ansible", { [name]: write(roles) }, "--vars", "role", ...options);
  const labelsOf = async (roles: readonly string[], ...options: readonly string[]) => {
    const { hosts } = JSON.parse((await importRoles(roles, "--json", ...options)).stdout);
    return hosts.map(({ labels }: { labels: { role?: string } }) => labels.role);
  };

  it("become the same labels in any order", async () => {
    const cases = [
      ["Mail Relay", "mail-relay"],
      ["Mail\u00a0 Relay", "mail-relay"],
      ["Mail_Relay", "Mail_Relay"],
      ["Zürich (DC 1.2)", "zurich-dc-1.2"],
      ["Zu\u0308rich (DC 1.2)", "zurich-dc-1.2"],
      ["Łódź/Straße", "lodz-strasse"],
      ["東京 DC", "dc-7ffc0ff2"],
      ["Склад", "fd207fae"],
      ["x".repeat(63), "x".repeat(63)],
      ["x".repeat(64), `${"x".repeat(54)}-7ce10097`],
      ["–", undefined],
      ["N/A", undefined],
      ["none", "none"],
    ] as const;
    for (const order of [cases, [...cases].reverse()]) {
      expect(await labelsOf(order.map(([text]) => text))).toEqual(order.map(([, label]) => label));
    }
  });

  it("are reported once for each conversion", async () => {
    const { stderr } = await importRoles(["Mail Relay", "web", "Mail Relay"]);
    expect(stderr).toMatch(/^\S+ warning\[label\] role: "Mail Relay" -> mail-relay\n$/);
  });

  it.each([
    [["R&D", "R/D", "go"], ["go"]],
    [["Mail Relay", "mail-relay", "Mail Relay"], ["mail-relay"]],
    [["mail-relay", "Mail Relay"], ["mail-relay"]],
  ])("are refused if they collide: %j", async (roles, kept) => {
    const stderr = expect.stringContaining("would both become role=");
    expect(await importRoles(roles)).toEqual({ code: 3, stdout: "", stderr });
    expect(await labelsOf(roles, "--skip-invalid")).toEqual(kept);
  });
});

describe("exported columns", () => {
  const files = {
    "h.csv": [
      "#,Host,Größe (GB),役割,Notes,Comment,Why",
      "1,a,8,db,Old box,spare,Kept until the audit is over",
      "2,b,,,ok,,",
    ].join("\n"),
  };

  it("get valid keys, and free text is skipped with a warning", async () => {
    const [first, second] = await hostsOf("csv", files);
    expect(first.labels).toEqual({ "grosse-gb": "8", "58bf2c95": "db", comment: "spare" });
    expect(second.labels).toEqual({});
    const { stderr } = await importFiles("csv", files);
    expect(stderr).toContain('"Größe (GB)" -> grosse-gb');
    expect(stderr.match(/\S+(?=: skipped)/g)).toEqual(["#", "Notes", "Why"]);
  });

  it("are never skipped if --labels names them", async () => {
    const [{ labels }] = await hostsOf("csv", files, "--labels", "Notes,Größe (GB)");
    expect(labels).toEqual({ notes: "old-box", "grosse-gb": "8" });
  });

  it("can be told apart by their exact titles", async () => {
    const disks = { "h.csv": "host,Disk,Disk %\na,ssd,40" };
    const [{ labels }] = await hostsOf("csv", disks, "--labels", "Disk,used=Disk %");
    expect(labels).toEqual({ disk: "ssd", used: "40" });
  });

  it.each(["-", "–", "—", "--", "N/A", "#N/A", "<none>", "NULL", "Not assigned", "DHCP"])(
    "may have %s for no address",
    async (cell) => {
      const hosts = await hostsOf("csv", { "h.csv": `host,ip,public ip\na,10.0.0.1,${cell}` });
      expect(hosts).toMatchObject([{ addresses: ["10.0.0.1"] }]);
    },
  );
});
