import { create, toBinary } from "@bufbuild/protobuf";
import { quarantineKeyOfPath } from "@ringwall/policy";
import { type ConfigLog, OwnersNotice } from "@ringwall/streams";
import { QuarantineNoticeSchema } from "@ringwall/wire";
import type { KeeperLogs } from "../../context.ts";

/** A release is listed for this long, so that a registrar that was restarting still learns of it. */
const RELEASE_LISTED_MS = 10 * 60_000;
const MAX_RELEASES = 1000;

/** The quarantines at one commit, and the recent releases with their times, newest first. */
interface Quarantines {
  readonly commit: string | undefined;
  readonly keys: string[];
  readonly releases: readonly (readonly [key: string, unixMs: number])[];
}

/** Lists the quarantines in OWNERS. The registrar, which cannot read CONFIG, turns them into Kubernetes Events. */
export class QuarantineNoticeWriter {
  readonly #context: KeeperLogs;
  readonly #notice: OwnersNotice;
  #known: Quarantines = { commit: undefined, keys: [], releases: [] };

  constructor(context: KeeperLogs) {
    this.#context = context;
    this.#notice = new OwnersNotice(context.tasks, context.names.quarantines);
  }

  /** Call it after each step in which this instance is the writer and CONFIG can be trusted. */
  update(): void {
    const { log } = this.#context.config;
    const oldestMs = this.#context.moment().wallMs - RELEASE_LISTED_MS;
    if (this.#known.commit !== log.head?.id) this.#known = readQuarantines(log, oldestMs);
    const { keys: quarantined, releases } = this.#known;
    this.#notice.update(quarantined.length > 0 || (releases[0]?.[1] ?? 0) > oldestMs, () => {
      const recent = releases.filter(([, unixMs]) => unixMs > oldestMs);
      const releasedUnixMs = Object.fromEntries(recent.map(([key, ms]) => [key, BigInt(ms)]));
      const notice = create(QuarantineNoticeSchema, { quarantined, releasedUnixMs });
      return toBinary(QuarantineNoticeSchema, notice);
    });
  }
}

/** Only a commit that deletes a quarantine is a release. A restore that has lost one is not. */
function readQuarantines({ head, tree, commits }: ConfigLog, oldestMs: number): Quarantines {
  const keys = new Set(tree.sorted().flatMap(({ path }) => quarantineKeyOfPath(path) ?? []));
  const releases = new Map<string, number>();
  const first = commits.findLastIndex(({ timeUnixMs }) => timeUnixMs <= oldestMs) + 1;
  for (const { change, timeUnixMs } of commits.slice(first).reverse()) {
    for (const file of change.deletes) {
      const key = quarantineKeyOfPath(file.slice(file.indexOf("/") + 1));
      if (key !== undefined && !keys.has(key) && !releases.has(key))
        releases.set(key, Number(timeUnixMs));
    }
  }
  return { commit: head?.id, keys: [...keys], releases: [...releases].slice(0, MAX_RELEASES) };
}
