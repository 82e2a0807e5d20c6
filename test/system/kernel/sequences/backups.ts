/** Backs up and restores a fleet's control plane, as docs/operations/restore.md says. */
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { expect } from "vitest";
import { runAsAdmin } from "../../../support/cli/run-as-admin.ts";
import type { ControlPlane } from "../../../support/plane/control-plane.ts";
import { restoreStore } from "../../../support/plane/restore.ts";

const DEADLINE_MS = 120_000;

/** A commit that awaits confirmation, in `status --json`. */
interface Waiting {
  readonly sequence: number;
  readonly confirmBy: string;
}

export class Backups {
  readonly #plane: ControlPlane;
  readonly #archive: string;
  /** The commit that awaits confirmation in the backup, and was confirmed afterwards. */
  #confirmed: Waiting | undefined;

  constructor(plane: ControlPlane) {
    this.#plane = plane;
    this.#archive = join(plane.directory, "backup");
  }

  async backUp(): Promise<void> {
    await this.#plane.must(["backup", this.#archive]);
  }

  /** Commits with a deadline, backs up, and confirms. If the deadline comes first, the next one is longer. */
  async backUpPending(commit: (flag: string) => Promise<unknown>): Promise<void> {
    for (let seconds = 10; this.#confirmed === undefined; seconds *= 2) {
      await commit(`--confirm-within=${seconds}s`);
      const waiting = await this.waiting();
      await this.backUp();
      const { code, output } = await runAsAdmin(this.#plane, ["confirm"]);
      if (code === 0) this.#confirmed = waiting;
      else expect(seconds * 1000, output).toBeLessThan(DEADLINE_MS);
    }
  }

  /** Restores the backup, once the deadline in it has passed. */
  async restore(): Promise<void> {
    const deadline = this.#confirmed ? Date.parse(this.#confirmed.confirmBy) : 0;
    await eventually("the deadline", Date.now, (now) => now > deadline, DEADLINE_MS);
    await restoreStore(this.#plane, this.#archive);
  }

  /** Accepts the restored state, and confirms the commit that waits in it. */
  async accept(): Promise<void> {
    const sequence = this.#confirmed?.sequence;
    if (sequence !== undefined)
      expect((await this.waiting())?.sequence, "the restored commit waits").toBe(sequence);
    // The control plane's own commits can change the count at any moment.
    for (let commits = -1; ;) {
      const history = await this.#plane.must(["history", "-n", "1000", "--json"]);
      const counted: number = JSON.parse(history).commits.length;
      const args = ["accept-state", `--expect-commits=${counted}`];
      const { code, output } = await runAsAdmin(this.#plane, args);
      // No host is held if no policy has changed since the backup.
      if (code === 0 || output.includes("nothing to accept")) break;
      expect(counted, output).not.toBe(commits);
      commits = counted;
    }
    if ((await this.waiting()) !== undefined) await this.#plane.must(["confirm"]);
    if (sequence !== undefined)
      expect(await this.#plane.must(["history"])).not.toContain(`take back commit ${sequence} `);
  }

  /** Returns the commit that awaits confirmation, if there is one. */
  async waiting(): Promise<Waiting | undefined> {
    const { stdout } = await runAsAdmin(this.#plane, ["status", "--json"]);
    const { waiting }: { waiting: Waiting | null } = JSON.parse(stdout);
    return waiting ?? undefined;
  }
}
