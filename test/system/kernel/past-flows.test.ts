import { eventually } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { Lab } from "../../support/lab/lab.ts";
import { kernelSuite } from "./kernel-suite.ts";

const [GRANTED, OPENED] = [5432, 8080];
const MINUTE_MS = 60_000;
const BOTH = ["db", "vm"];

const ruleset = (port: number) =>
  `{ kind: Ruleset, name: db, scope: role=db, rules: [{ peers: [10.1.0.0/16], ports: [${port}] }] }`;

/** One row of `ringwall flows --json`. */
interface Row {
  readonly to: string;
  readonly target: string;
  readonly verdict: string;
  readonly outcomes: Readonly<Record<string, number>>;
}

kernelSuite("`ringwall flows` after the rules have changed", () => {
  it("tells what happened to a host's and a guest's calls from what would happen today", {
    timeout: 10 * MINUTE_MS,
  }, async () => {
    await using lab = await Lab.start({
      hosts: { db: { labels: "role=db" }, laptop: {} },
      guests: { vm: { host: "db", address: "10.30.0.2", labels: "role=db" } },
      ports: [GRANTED, OPENED].map((port) => ({ protocol: "tcp", port })),
      documents: `{ kind: Inventory, name: db, selector: role=db, mode: enforced }\n---\n${ruleset(80)}`,
    });
    const call = (port: number, waitMs = 500) =>
      Promise.all(BOTH.map((to) => lab.probe("laptop", to, port, waitMs)));
    const list = async (options = "") => {
      const { flows } = await lab.json(`flows role=db ${options}`.trim());
      const kinds = ({ outcomes }: Row) => Object.keys(outcomes).filter((kind) => outcomes[kind]);
      return flows.map((row: Row) => `${row.to} ${row.target} ${kinds(row)} ${row.verdict}`).sort();
    };
    const shows = (text: string, probe: () => Promise<unknown>) =>
      eventually(
        text,
        () => probe().then(() => list()),
        (rows) => BOTH.every((to) => rows.includes(`${to} ${text}`)),
        4 * MINUTE_MS,
      );
    await shows("8080/tcp dropped NOT_ALLOWED", () => call(OPENED));
    await lab.ringwall(
      `allow ${lab.host("laptop").address()} role=db ${GRANTED} --for 1h --message migration`,
    );
    expect(await call(GRANTED, MINUTE_MS)).toEqual(["open", "open"]);
    await shows("5432/tcp temporary ALLOWED", async () => undefined);
    const { grants } = await lab.json("get grants");
    await lab.ringwall(`delete grant ${grants[0].id} --override done`);
    expect(await list("--not-allowed")).toEqual(
      BOTH.map((to) => `${to} 8080/tcp dropped NOT_ALLOWED`),
    );
    await lab.apply(ruleset(OPENED), "--wait");
    const text = await lab.ringwall("flows role=db");
    for (const to of BOTH) {
      expect(text).toMatch(new RegExp(`${to} +5432/tcp .* allowed then by a temporary rule`));
      // The calls before the first reading may be from before the policy.
      expect(text).toMatch(
        new RegExp(`${to} +8080/tcp .* dropped(, \\d+ not known)?; allowed now`),
      );
    }
  });
});
