/**
 * Quarantines belong to the control plane, not to a repo. A repo is compared with the live
 * configuration as it would be after every release, and its changes keep the quarantines' labels.
 */
import type { Change, Put, Removal } from "@ringwall/client";
import { Content, type Layer, type LiveTrees, orderedTree } from "@ringwall/declared";
import {
  differOnlyInQuarantineLabels,
  documentPath,
  editUnit,
  enforceUntilRelease,
  FORENSICS_LABEL,
  hasQuarantineLabels,
  type InventorySpec,
  isEnforcedUntilRelease,
  newUnit,
  QUARANTINE_LABEL,
  QUARANTINE_UNIT_HEADER,
  quarantineKeyOf,
  quarantineKeyOfPath,
  readDocument,
  readPath,
  releaseEdit,
} from "@ringwall/policy";
import { effectiveContent, LAYERS } from "../owners/file-keys.ts";

/** An Inventory document that names one workload. */
interface OwnUnit {
  readonly text: string;
  readonly spec: InventorySpec;
  readonly workload: string;
}

/** The live files without quarantines. */
export interface QuarantineView {
  readonly live: LiveTrees;
  /** The workloads whose quarantines were left out, sorted. */
  readonly quarantined: readonly string[];
}

const LABEL_PREFIX = "ringwall/";

function readUnit(path: string, content: Content | undefined): OwnUnit | undefined {
  if (content === undefined || readPath(path)?.kind !== "Inventory") return undefined;
  const text = content.text() ?? "";
  const { document } = readDocument(text, path);
  if (document?.kind !== "Inventory" || document.spec.workload === undefined) return undefined;
  return { text, spec: document.spec, workload: document.spec.workload };
}

function readLabelledUnit(path: string, content: Content | undefined): OwnUnit | undefined {
  const mayBeLabelled =
    readPath(path)?.kind === "Inventory" && content?.text()?.includes(LABEL_PREFIX);
  const unit = mayBeLabelled ? readUnit(path, content) : undefined;
  return unit && hasQuarantineLabels(unit.spec) ? unit : undefined;
}

function isQuarantineRuleset(path: string, content: Content): boolean {
  if (quarantineKeyOfPath(path) === undefined) return false;
  const { document } = readDocument(content.text() ?? "", path);
  return document?.kind === "Ruleset" && quarantineKeyOf(document.spec) !== undefined;
}

/** Returns a unit as a release would leave it, or undefined if the quarantine created it. */
function withoutQuarantineLabels({ text, spec }: OwnUnit): Content | undefined {
  if (text.startsWith(QUARANTINE_UNIT_HEADER) && differOnlyInQuarantineLabels(spec, undefined)) {
    return undefined;
  }
  const released = editUnit(editUnit(text, releaseEdit(spec)), { removeLabels: [FORENSICS_LABEL] });
  return Content.ofText(released.replace(QUARANTINE_UNIT_HEADER, ""));
}

/**
 * True if two Inventories differ only in a quarantine's labels and in layout. A quarantine rewrites
 * the document, so its release does not bring back the same bytes.
 */
export function isSameUnit(path: string, a: Content | undefined, b: Content | undefined): boolean {
  const [first, second] = [readUnit(path, a), readUnit(path, b)];
  if (first === undefined || second === undefined) return false;
  const commentsOf = ({ text }: OwnUnit) =>
    String(
      text
        .replace(QUARANTINE_UNIT_HEADER, "")
        .match(/(?<=^|\s)#.*\S/gm)
        ?.sort(),
    );
  return (
    first.workload === second.workload &&
    differOnlyInQuarantineLabels(first.spec, second.spec) &&
    commentsOf(first) === commentsOf(second)
  );
}

/**
 * Returns a stored file without what a quarantine did to it; undefined if a quarantine created it.
 * `wanted` is the repo's copy. What an older `pull` copied there is compared like any other document.
 */
export function asDeclared(
  path: string,
  content: Content,
  wanted: Content | undefined,
): Content | undefined {
  if (wanted?.sha256 === content.sha256 || readLabelledUnit(path, wanted)) return content;
  if (wanted === undefined && isQuarantineRuleset(path, content)) return undefined;
  if (wanted !== undefined && isSameUnit(path, content, wanted)) return wanted;
  const labelled = readLabelledUnit(path, content);
  return labelled === undefined ? content : withoutQuarantineLabels(labelled);
}

/** Leaves the quarantines out of the live files. `owned` has the keys of the repo's ledger. */
export function setQuarantinesAside(
  live: LiveTrees,
  declared: LiveTrees,
  owned: ReadonlySet<string> = new Set(),
): QuarantineView {
  const quarantined = new Set<string>();
  const viewOf = (layer: Layer) => {
    const files = new Map(live[layer]);
    for (const [path, content] of live[layer]) {
      const wanted = declared[layer].get(path);
      const shown = asDeclared(path, content, wanted);
      const labelled = shown === content ? undefined : readLabelledUnit(path, content);
      if (labelled?.spec.labels?.[QUARANTINE_LABEL] !== undefined)
        quarantined.add(labelled.workload);
      if (shown === undefined) files.delete(path);
      else files.set(path, shown);
    }
    // A release deletes a unit that is left empty.
    for (const [path, wanted] of declared[layer]) {
      if (effectiveContent(live, path) !== undefined || !owned.has(`${layer}/${path}`)) continue;
      const unit = readUnit(path, wanted);
      if (unit !== undefined && differOnlyInQuarantineLabels(unit.spec, undefined))
        files.set(path, wanted);
    }
    return orderedTree(files);
  };
  const view = { core: viewOf("core"), environment: viewOf("environment") };
  return { live: view, quarantined: [...quarantined].sort() };
}

/** Returns the files without any quarantine. */
export function withoutQuarantines(trees: LiveTrees): LiveTrees {
  return setQuarantinesAside(trees, { core: new Map(), environment: new Map() }).live;
}

type Files = Pick<Change, "puts" | "removals">;

/** The writes of a commit, by key. Undefined deletes the file. */
type Writes = Map<string, { layer: Layer; path: string; content: Content | undefined }>;

/** Moves the labels of each live quarantine to the Inventory that names its workload afterwards. */
export function keepQuarantineLabels(live: LiveTrees, change: Files): Files {
  const labelled = LAYERS.flatMap((layer) =>
    [...live[layer]].flatMap(([path, content]) => {
      const unit = effectiveContent(live, path) === content && readLabelledUnit(path, content);
      return unit ? [{ layer, path, unit }] : [];
    }),
  );
  if (labelled.length === 0) return change;
  const writes: Writes = new Map();
  const write = (layer: Layer, path: string, content: Content | undefined) =>
    writes.set(`${layer}/${path}`, { layer, path, content });
  for (const { layer, path } of change.removals) write(layer, path, undefined);
  for (const { layer, path, bytes } of change.puts) write(layer, path, new Content(bytes));
  const written = new Set([...writes.values()].map(({ path }) => path));
  const named = new Map(
    change.puts.map(({ path, bytes }) => [readUnit(path, new Content(bytes))?.workload, path]),
  );
  const touched = labelled.filter(
    ({ path, unit }) => written.has(path) || named.has(unit.workload),
  );
  for (const { layer, path, unit } of touched) {
    if (!writes.has(`${layer}/${path}`)) write(layer, path, withoutQuarantineLabels(unit));
  }
  const inEffect = (path: string) =>
    LAYERS.flatMap((layer) => {
      const { content } = writes.get(`${layer}/${path}`) ?? { content: live[layer].get(path) };
      return content === undefined ? [] : [{ layer, path, unit: readUnit(path, content) }];
    }).at(-1);
  for (const { path, unit } of touched) {
    const { workload, spec } = unit;
    const holder = [path, named.get(workload) ?? path]
      .map(inEffect)
      .find((each) => each?.unit?.workload === workload);
    if (holder?.unit === undefined) {
      const name = inEffect(path) === undefined ? spec.name : `workload-${workload}`;
      const text = QUARANTINE_UNIT_HEADER + newUnit(name, workload);
      write(
        "environment",
        documentPath("Inventory", name),
        withQuarantineLabels(spec, text, undefined),
      );
    } else if (!hasQuarantineLabels(holder.unit.spec)) {
      write(
        holder.layer,
        holder.path,
        withQuarantineLabels(spec, holder.unit.text, holder.unit.spec),
      );
    }
  }
  return toChange(live, writes);
}

/** Copies the labels of `from`. The new document's mode becomes the one that the release restores. */
function withQuarantineLabels(
  from: InventorySpec,
  text: string,
  spec: InventorySpec | undefined,
): Content {
  const labels = Object.entries(from.labels ?? {}).filter(
    ([key]) => key === QUARANTINE_LABEL || key === FORENSICS_LABEL,
  );
  const labelled = editUnit(text, { labels: Object.fromEntries(labels) });
  const isQuarantined = from.labels?.[QUARANTINE_LABEL] !== undefined;
  const needsMode =
    spec?.mode === undefined ? isEnforcedUntilRelease(from) : spec.mode !== "enforced";
  return Content.ofText(
    isQuarantined && needsMode ? editUnit(labelled, enforceUntilRelease(spec)) : labelled,
  );
}

function toChange(live: LiveTrees, writes: Writes): Files {
  const puts: Put[] = [];
  const removals: Removal[] = [];
  for (const { layer, path, content } of writes.values()) {
    if (content?.sha256 === live[layer].get(path)?.sha256) continue;
    if (content === undefined) removals.push({ layer, path });
    else puts.push({ layer, path, bytes: content.bytes });
  }
  return { puts, removals };
}
