import type { FindingLine } from "@ringwall/basics";
import { isLabelValue } from "@ringwall/labels";
import { errorAt, type HostEntries, type HostEntry, warningAt } from "./hosts.ts";
import { isPlaceholder, normalizeText, toLabelKey, toLabelValue } from "./label-text.ts";
import { findLostMeaning, isErrorCell } from "./lost-meaning.ts";

/**
 * Makes every label key and value valid, and reports each conversion once. Refuses the hosts that
 * would match other rules than their text suggests: see `Converter.report`.
 */
export function convertLabels(input: HostEntries): HostEntries {
  const findings = [...input.findings];
  const keys = new Converter("", toLabelKey);
  const valuesByKey = new Map<string, Converter>();
  const entries = input.entries.map((entry): HostEntry => {
    const labels = new Map<string, string>();
    for (const [name, text] of entry.labels) {
      const key = keys.convert(name, entry);
      const values = valuesByKey.get(key) ?? new Converter(key, toOptionalValue);
      valuesByKey.set(key, values);
      const value = values.convert(text, entry);
      if (value !== "") labels.set(key, value);
    }
    return { ...entry, labels };
  });
  const refused = new Set<HostEntry | undefined>(
    [keys, ...valuesByKey.values()].flatMap((converter) => converter.report(findings)),
  );
  return { entries: entries.filter((_, index) => !refused.has(input.entries[index])), findings };
}

function toOptionalValue(text: string): string {
  const isEmpty = !isLabelValue(text) && isPlaceholder(text) && !isErrorCell(text);
  return isEmpty ? "" : toLabelValue(text);
}

/** One text, what it becomes, and the hosts that have it. An empty result stands for no label. */
interface Use {
  readonly text: string;
  readonly result: string;
  readonly hosts: [HostEntry, ...HostEntry[]];
}

/** Converts the keys, or the values of one key. */
class Converter {
  /** The key, or "" for the converter of keys. */
  readonly #key: string;
  readonly #toLabel: (text: string) => string;
  readonly #uses = new Map<string, Use>();

  constructor(key: string, toLabel: (text: string) => string) {
    this.#key = key;
    this.#toLabel = toLabel;
  }

  convert(written: string, host: HostEntry): string {
    const text = normalizeText(written);
    const known = this.#uses.get(text);
    known?.hosts.push(host);
    const use = known ?? { text, result: this.#toLabel(text), hosts: [host] };
    this.#uses.set(text, use);
    return use.result;
  }

  /**
   * Adds the conversions to `findings`, and returns the hosts that are refused: those whose value would
   * lose its meaning, would become another text's label, or differs from another only in case.
   */
  report(findings: FindingLine[]): HostEntry[] {
    const refused: HostEntry[][] = [];
    const refuse = ({ hosts }: Use, rule: string, message: string) => {
      for (const host of hosts) findings.push(errorAt(host, rule, host.name, message));
      refused.push(hosts);
    };
    const meaningful = [...this.#uses.values()].filter((use) => {
      const loss = this.#findLoss(use);
      if (loss !== undefined) refuse(use, "label-value", `${this.#key}: "${use.text}" ${loss}`);
      return loss === undefined;
    });
    // Ansible tells groups apart by their case, so only values are compared without it.
    const folded = ({ result }: Use) => (this.#key === "" ? result : result.toLowerCase());
    for (const similar of Map.groupBy(meaningful, folded).values()) {
      const usual = similar.reduce((a, b) => (b.hosts.length > a.hosts.length ? b : a));
      for (const use of similar) {
        const { text, result, hosts } = use;
        const collision = result === "" ? undefined : this.#findCollision(use, similar, usual);
        if (collision !== undefined) refuse(use, "label-collision", collision);
        else if (text !== result)
          findings.push(
            warningAt(hosts[0], "label", this.#key, `"${text}" -> ${result || "no label"}`),
          );
      }
    }
    return refused.flat();
  }

  #findLoss({ text, result }: Use): string | undefined {
    if (this.#key === "" || text === result || result === "") return undefined;
    return findLostMeaning(text, (item) => Boolean(this.#uses.get(item)?.result));
  }

  #findCollision(use: Use, similar: readonly Use[], usual: Use): string | undefined {
    const { text, result } = use;
    const pair = (other: Use) => `"${text}" and ${other.hosts[0].name}'s "${other.text}"`;
    const same =
      text === result ? undefined : similar.find((each) => each !== use && each.result === result);
    const label = this.#key === "" ? result : `${this.#key}=${result}`;
    if (same !== undefined) return `${pair(same)} would both become ${label}; change one`;
    if (result === usual.result) return undefined;
    return `${pair(usual)} differ in case, so a rule for ${this.#key}=${usual.result} would miss this host; use one spelling`;
  }
}
