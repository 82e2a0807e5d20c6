import { execFile } from "node:child_process";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { freePort } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { runOvertaken } from "../../support/chaos/overtaken-command.ts";
import type { CommandOutcome } from "../../support/cli/command.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";

const run = promisify(execFile);
/** The longest a user can be expected to wait for an error. */
const LONGEST_MS = 60_000;

let plane: ControlPlane;
let directory = "";

const RULES = `kind: Service
name: postgres
entries: [{ protocol: tcp, ports: ["5432"] }]
---
kind: Ruleset
name: to-db
scope: role=db
rules:
  - name: queries
    peers: [{ workloads: role=web }]
    services: [postgres]
`;

/** Builds a ruleset in which the scope, peer, port, service or rule name can be made invalid. */
function ruleset({
  scope = "role=db",
  peer = "cidr: 10.0.0.0/8",
  port = "22",
  service = "postgres",
  name = "other",
}): string {
  return `kind: Ruleset
name: new
scope: ${scope}
rules:
  - name: one
    peers: [{ ${peer} }]
    entries: [{ protocol: tcp, ports: [${port}] }]
  - name: ${name}
    peers: [{ workloads: role=web }]
    services: [${service}]
`;
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-mistakes-"));
  plane = await ControlPlane.start({ workloads: ["web-1", "db-1", "lonely-1"] });
  for (const role of ["web", "db", "lonely"]) {
    await plane.must(["workload", "admit", `${role}-1`, `role=${role}`]);
  }
  await plane.must(["apply", "-f", "-"], RULES);
}, 240_000);

afterAll(async () => {
  await plane?.[Symbol.asyncDispose]();
  await rm(directory, { recursive: true, force: true });
}, 60_000);

const apply = (text: string) => plane.ringwall(["apply", "-f", "-", "--dry-run"], text);

interface Answer {
  readonly code: number;
  /** Patterns for what is wrong, where, and what to do. */
  readonly says: readonly RegExp[];
}

/** Checks the exit code and message of a mistaken command, and that it ends within `LONGEST_MS`. */
async function expectAnswer(mistake: Promise<CommandOutcome>, { code, says }: Answer) {
  const began = performance.now();
  const outcome = await mistake;
  for (const words of says) expect(outcome.stderr).toMatch(words);
  expect(outcome.code).toBe(code);
  expect(performance.now() - began).toBeLessThan(LONGEST_MS);
}

describe("the CLI explains a typical mistake", () => {
  it.each<[string, string, Answer]>([
    [
      "a typing error in a label's key",
      ruleset({ scope: "rol=db" }),
      {
        code: 0,
        says: [/:3: warning\[.+\] scope: rol=db matches no workload/, /existing labels: role/],
      },
    ],
    [
      "wrong indentation",
      RULES.replace("    peers", "  peers"),
      { code: 3, says: [/:10: error\[yaml\] .*same column/, /nothing was written/] },
    ],
    [
      "a network with host bits",
      ruleset({ peer: "cidr: 10.1.2.3/8" }),
      { code: 3, says: [/:6: error/, /use 10\.1\.2\.3\/32 .* or 10\.0\.0\.0\/8/] },
    ],
    [
      "port 70000",
      ruleset({ port: "70000" }),
      { code: 3, says: [/:7: error/, /"70000" is out of range; .* 65535/] },
    ],
    [
      "a service that there is not",
      ruleset({ service: "postgress" }),
      { code: 3, says: [/:10: error/, /no service "postgress"; define it/] },
    ],
    [
      "the same rule twice",
      ruleset({ name: "one" }),
      { code: 3, says: [/:8: error/, /rule at rules\[0\] has the same name; give each its own/] },
    ],
    [
      "a merge conflict that is left",
      RULES.replace("scope", "<<<<<<< HEAD\nscope: role=web\n=======\nscope").replace(
        "\nrules",
        "\n>>>>>>> theirs\nrules",
      ),
      { code: 3, says: [/:\d+: error\[yaml\] unresolved merge conflict/, /: 1 error;/] },
    ],
    [
      "the mode of a workload that there is not",
      "kind: Inventory\nname: db\nworkload: db1\nmode: enforced\n",
      { code: 0, says: [/:3: warning\[.+\] workload: workload db1 is not in the registry now/] },
    ],
    [
      "a route to nowhere",
      `kind: TrafficRoute
name: nowhere
sources: [{ service: "*" }]
destinations: [{ service: shop/paymints }]
split: [{ weight: 1, tags: { service: shop/paymints } }]
`,
      {
        code: 0,
        says: [
          /:4: warning.*no workload has shop\/paymints/,
          /:5: warning.*no endpoint .*: calls are refused/,
        ],
      },
    ],
  ])("%s", (_name, text, answer) => expectAnswer(apply(text), answer));

  it("deleting a service that is in use", () =>
    expectAnswer(plane.ringwall(["delete", "service", "postgres"]), {
      code: 3,
      says: [/service "postgres" is used by ruleset "to-db", rules\[0\]; update that rule first/],
    }));

  it("enforcing a host to which no rule allows traffic", () =>
    expectAnswer(plane.ringwall(["mode", "lonely-1", "enforced"]), {
      code: 6,
      says: [/1 workload would be enforced with no inbound/, /lonely-1/, /add a rule .* or pass/],
    }));

  it("an --expect count that does not match a workload named by id", async () => {
    const before = await plane.must(["history"]);
    await expectAnswer(plane.ringwall(["mode", "db-1", "enforced", "--expect", "2"]), {
      code: 6,
      says: [/2 workloads expected, 1 matched; nothing was written/, /db-1/],
    });
    expect(await plane.must(["history"])).toBe(before);
  });

  it.each([
    ["agent", "revoke"],
    ["workload", "deregister"],
  ])("ringwall %s %s with a misspelt host", (...words) =>
    expectAnswer(plane.ringwall([...words, "web1"]), {
      code: 6,
      says: [/workload "web1" is not in the registry/, /did you mean web-1\?/],
    }),
  );

  it("an --env that differs from the control plane's", () =>
    expectAnswer(plane.ringwall(["--env", "staging", "get", "workloads"]), {
      code: 6,
      says: [/serves environment "prod", not "staging"/, /or change\s+--env/],
    }));

  it("an unreachable NATS server", async () => {
    const url = `nats://127.0.0.1:${await freePort()}`;
    await expectAnswer(plane.ringwall(["--nats-url", url, "get", "workloads"]), {
      code: 4,
      says: [/is not reachable: connection refused; retrying for 30 s/, /error: .*\n→ start NATS/],
    });
  });

  it("a URL that is not a NATS URL", () =>
    expectAnswer(plane.ringwall(["--nats-url", "http://127.0.0.1:4222", "status"]), {
      code: 2,
      says: [/"http:\/\/127\.0\.0\.1:4222" is not a NATS URL; write it as nats:\/\/host:4222/],
    }));

  it("the keys of another control plane, or a password in the URL", async () => {
    const keys = join(directory, "keys");
    await plane.must(["keys", "init", keys, "--url", plane.nats.url]);
    await expectAnswer(plane.ringwall(["--context", join(keys, "admin"), "status"]), {
      code: 5,
      says: [/has an untrusted certificate/, /→ .*check --context/],
    });
    const url = plane.nats.url.replace("//", "//me:wrong@");
    await expectAnswer(plane.ringwall(["--nats-url", url, "status"]), {
      code: 2,
      says: [/remove the user and password from nats:\/\/127/],
    });
  });

  it("a checkout that is older than the live configuration", async () => {
    const tree = join(directory, "tree");
    const file = join(tree, "group.yaml");
    const git = (...args: string[]) =>
      run("git", ["-C", tree, "-c", "user.name=a", "-c", "user.email=a@example.com", ...args]);
    await mkdir(tree);
    await git("init", "-q");
    for (const net of ["10.1.0.0/16", "10.2.0.0/16"]) {
      await writeFile(file, `kind: AddressGroup\nname: office\ncidrs: [${net}]\n`);
      await git("add", "-A");
      await git("commit", "-qm", net);
      await plane.must(["apply", "-f", file]);
    }
    await git("checkout", "-q", "HEAD~1");
    await expectAnswer(plane.ringwall(["apply", "-f", file]), {
      code: 6,
      says: [/this undoes commit \d+ by admin/, /--undo \d+/],
    });
  });

  it("two concurrent applies of one document", async () => {
    const group = (name: string) => `kind: AddressGroup\nname: ${name}\ncidrs: [10.3.0.0/16]\n`;
    const file = join(plane.directory, "slow.yaml");
    await writeFile(file, group("slow"));
    const reach = ["--context", plane.nats.keysOf("admin"), "--nats-url", plane.nats.url];
    const slow = runOvertaken([...reach, "apply", "-f", file], () =>
      plane.must(["apply", "-f", "-", "-m", "was first"], group("slow").replace(".3.", ".4.")),
    );
    await expectAnswer(slow, {
      code: 6,
      says: [/another commit was applied first: admin.*was first/, /→ /],
    });
  });
});
