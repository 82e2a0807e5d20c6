import type { FindingLine } from "@ringwall/basics";
import { isLabelValue } from "@ringwall/labels";
import { errorAt, type HostEntries, type HostEntry, warningAt } from "./hosts.ts";
import { isPlaceholder, normalizeText, toLabelKey, toLabelValue } from "./label-text.ts";

/**
 * Makes every label key and value valid, and reports each conversion once. If different texts would
 * become one label, a rule for one would also match the other, so the hosts that need that
 * conversion are refused.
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
  return !isLabelValue(text) && isPlaceholder(text) ? "" : toLabelValue(text);
}

/** Converts the keys, or the values of one key. An empty result stands for no label. */
class Converter {
  readonly #subject: string;
  readonly #toLabel: (text: string) => string;
  /** The hosts that use each text, by the text's result. */
  readonly #uses = new Map<string, Map<string, [HostEntry, ...HostEntry[]]>>();

  constructor(subject: string, toLabel: (text: string) => string) {
    this.#subject = subject;
    this.#toLabel = toLabel;
  }

  convert(written: string, host: HostEntry): string {
    const text = normalizeText(written);
    const result = this.#toLabel(text);
    const texts = this.#uses.get(result) ?? new Map<string, [HostEntry, ...HostEntry[]]>();
    this.#uses.set(result, texts);
    const hosts = texts.get(text);
    if (hosts === undefined) texts.set(text, [host]);
    else hosts.push(host);
    return result;
  }

  /** Adds the conversions and collisions to `findings`. Returns the hosts that are refused. */
  report(findings: FindingLine[]): HostEntry[] {
    const refused: HostEntry[][] = [];
    for (const [result, texts] of this.#uses) {
      const [first, second] = texts;
      for (const [text, hosts] of texts) {
        if (text === result) continue;
        const other = first?.[0] === text ? second : first;
        if (other === undefined || result === "") {
          const message = `"${text}" -> ${result || "no label"}`;
          findings.push(warningAt(hosts[0], "label", this.#subject, message));
          continue;
        }
        const [otherText, [{ name }]] = other;
        const label = this.#subject === "" ? result : `${this.#subject}=${result}`;
        const message = `"${text}" and ${name}'s "${otherText}" would both become ${label}; change one`;
        for (const host of hosts)
          findings.push(errorAt(host, "label-collision", host.name, message));
        refused.push(hosts);
      }
    }
    return refused.flat();
  }
}
