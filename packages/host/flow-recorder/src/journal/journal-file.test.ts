import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { sinceName } from "../tables/recording-layout.ts";
import { FlowJournal } from "./flow-journal.ts";
import { JournalFile } from "./journal-file.ts";

const NOON_S = 1_728_043_200;

describe("JournalFile", () => {
  let directory: string;

  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), "ringwall-flows-"));
  });

  afterEach(() => rm(directory, { recursive: true }));

  function written(): FlowJournal {
    const journal = new FlowJournal("boot");
    const flow = { length: 32, protocol: 6, port: 80, packets: 4, idleS: 3 };
    const members = [
      { ...flow, source: "10.0.0.2" },
      { ...flow, source: "2001:db8:1::", length: 48 },
    ];
    const answered = new Map([["10.0.0.2/32 6 80", 2]]);
    const table = sinceName(NOON_S, "a");
    journal.addReading({ table, members, answered, lost: 3, lostAnswers: 1 }, NOON_S + 60);
    journal.recordPollFailure("conntrack is missing", NOON_S + 60);
    journal.nextId(NOON_S * 1000);
    return journal;
  }

  it("loads the journal that was saved", async () => {
    const journal = written();
    const file = new JournalFile("web", directory);
    expect(await file.save(journal)).toBeGreaterThan(100);
    const { journal: loaded, fault } = await file.load("boot");
    expect(fault).toBe("");
    expect([loaded.last, loaded.lastId]).toEqual([journal.last, journal.lastId]);
    expect(loaded.pages.map(({ flows, gaps }) => [flows, gaps])).toEqual(
      journal.pages.map(({ flows, gaps }) => [flows, gaps]),
    );
  });

  it("starts empty and reports why if the file is corrupt or belongs to another workload", async () => {
    await new JournalFile("web", directory).save(written());
    const other = await new JournalFile("db", directory).load("boot");
    expect(other.fault).toContain('it belongs to workload "web"');
    await writeFile(join(directory, "flows"), "half a frame");
    const { journal, fault } = await new JournalFile("web", directory).load("boot");
    expect(journal.pages).toEqual([]);
    expect(fault).toContain("can't be used");
  });

  it("reports no error on a new host", async () => {
    expect(await new JournalFile("web", directory).load("boot")).toMatchObject({ fault: "" });
  });
});
