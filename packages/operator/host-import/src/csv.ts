import { type FindingLine, OperatorError } from "@ringwall/basics";
import { isReadableAddress } from "@ringwall/endpointmeta";
import { CsvError, parse } from "csv-parse/sync";
import { isFreeText } from "./free-text.ts";
import {
  errorAt,
  type HostEntries,
  type HostEntry,
  type LabelSources,
  type Position,
  warningAt,
} from "./hosts.ts";
import { isPlaceholder, normalizeText, toLabelKey } from "./label-text.ts";
import { isRuleTable } from "./rule-table.ts";

/** Which columns to read. Columns that are not specified are recognized by their titles. */
export interface CsvColumns {
  readonly nameColumn?: string;
  readonly addressColumns?: readonly string[];
  /** Default: every column that does not hold the name, addresses or free text. */
  readonly labels?: LabelSources;
}

interface Header {
  readonly line: number;
  readonly delimiter: string;
  readonly titles: readonly string[];
  readonly name: number;
  readonly addresses: readonly number[];
}

interface Row {
  readonly line: number;
  readonly cells: readonly string[];
}

const DELIMITERS = [",", ";", "\t", "|"];
const HEADER_SEARCH_LINES = 50;
/** Normalized titles of the name column, in order of preference. */
const NAME_TITLES = [
  ...["hostname", "workload", "host", "fqdn", "servername", "computername", "devicename"],
  ...["name", "server", "id"],
];
const ADDRESS_TITLE =
  /^(?:(?:primary|private|public|internal)?ip(?:v[46])?(?:s|addr|address|addresses)?|address|addresses)\d*$/;
const NO_FIXED_ADDRESS = /^[(<]?(?:dhcp|dynamic|pending|no (?:ip|address))[)>]?$/i;
/** The caption of a spreadsheet's summary row, such as `Total`, `Grand total: 12` or `web Total`. */
const TOTAL = /^(?:(?:\S+\s+)?(?:sub-?)?totals?|(?:sum|count)(?=\s*:)|summe|gesamt)(?:$|[\s:(])/i;
const COUNT = /^(?:\d[\d,]*(?:\s+\p{L}+)?)?$/u;

/**
 * Reads hosts from CSV text. Every line that has content becomes an entry or a finding.
 * Throws OperatorError `invalid` if the header or the quoting makes the whole file unreadable.
 */
export function readCsvHosts(file: string, text: string, columns: CsvColumns): HostEntries {
  const lines = text.split(/\r\n|\r|\n/);
  const header = findHeader(file, lines, columns);
  const rows: Row[] = [];
  const findings: FindingLine[] = [];
  for (const [index, line] of lines.slice(0, header.line - 1).entries()) {
    if (/^(?:sep=.|[\s,;|"]*)$/.test(line)) continue;
    findings.push(warningAt({ file, line: index + 1 }, "row", "", "skipped: above the header"));
  }
  const width = lastFilled(header.titles) + 1;
  const repeatedHeader = header.titles.map(normalizeTitle).join();
  for (const { line, cells } of parseRows(file, lines, header)) {
    const at = { file, line };
    const name = cells[header.name] ?? "";
    if (lastFilled(cells) < 0) continue;
    if (cells.map(normalizeTitle).join() === repeatedHeader) {
      findings.push(warningAt(at, "row", "", "skipped: repeats the header"));
    } else if (isSummaryRow(cells, header)) {
      findings.push(warningAt(at, "row", name, "skipped: a summary row"));
    } else if (cells.length < width || lastFilled(cells) >= width) {
      const advice =
        cells.length < width
          ? "add the missing cells, even if empty"
          : "quote cells with a delimiter";
      const message = `the header has ${width} cells, this row ${cells.length}; ${advice}`;
      findings.push(errorAt(at, "row", name, message));
    } else {
      rows.push({ line, cells });
    }
  }
  const labels =
    columns.labels === undefined
      ? findLabelColumns(file, header, rows, findings)
      : [...columns.labels].map(
          ([key, title]) => [key, findChosenColumn(file, header, title)] as const,
        );
  const entries = rows.map(({ line, cells }): HostEntry => {
    const values = [...labels].map(([key, column]) => [key, cells[column] ?? ""] as const);
    return {
      file,
      line,
      name: cells[header.name] ?? "",
      addresses: header.addresses.flatMap((column) => splitAddresses(cells[column] ?? "")),
      labels: new Map(values.filter(([, value]) => value !== "")),
    };
  });
  return { entries, findings };
}

/** True if a caption such as `Total` stands in place of a host. A row with an address never is one. */
function isSummaryRow(cells: readonly string[], { name, addresses }: Header): boolean {
  const given = addresses.flatMap((column) => splitAddresses(cells[column] ?? ""));
  if (given.some(isReadableAddress)) return false;
  const host = cells[name] ?? "";
  return TOTAL.test(host) || (COUNT.test(host) && TOTAL.test(cells.find(Boolean) ?? ""));
}

function normalizeTitle(title: string): string {
  return title.toLowerCase().replace(/[^\p{L}\p{N}]/gu, "");
}

function lastFilled(cells: readonly string[]): number {
  return cells.findLastIndex((cell) => cell !== "");
}

/** A dash between two addresses is a range, not a placeholder, so it stays and is refused. */
function splitAddresses(cell: string): string[] {
  return cell
    .split(/[,;|\n]/)
    .map(normalizeText)
    .filter((part) => !isPlaceholder(part) && !NO_FIXED_ADDRESS.test(part))
    .flatMap((part) => part.split(" "));
}

/**
 * Finds the header and with it the delimiter. A title above the header may also contain a word
 * such as "Name", so a line that also has an address column is preferred, or else one with several
 * columns, especially if one of them is `hostname`.
 */
function findHeader(file: string, lines: readonly string[], columns: CsvColumns): Header {
  const names = columns.nameColumn === undefined ? NAME_TITLES : [columns.nameColumn];
  const candidates = lines.slice(0, HEADER_SEARCH_LINES).flatMap((text, index) =>
    DELIMITERS.flatMap((delimiter): Header[] => {
      const titles = parseTitles(text, delimiter);
      const normalized = titles.map(normalizeTitle);
      const name = names
        .map((each) => normalized.indexOf(normalizeTitle(each)))
        .find((i) => i >= 0);
      if (name === undefined) return [];
      const addresses = [...titles.keys()].filter((i) => ADDRESS_TITLE.test(normalized[i] ?? ""));
      return [{ line: index + 1, delimiter, titles, name, addresses }];
    }),
  );
  const wide = candidates.filter(({ titles }) => titles.filter(Boolean).length > 1);
  const header =
    candidates.find(({ addresses }) => addresses.length > 0) ??
    wide.find(({ titles, name }) => normalizeTitle(titles[name] ?? "") === "hostname") ??
    wide[0] ??
    candidates[0];
  const isListOfHosts =
    header !== undefined &&
    (header.addresses.length > 0 || (columns.nameColumn ?? columns.addressColumns) !== undefined);
  if (!isListOfHosts) refuseRuleTable(file, lines.slice(0, header?.line ?? HEADER_SEARCH_LINES));
  if (header === undefined) {
    const wanted = columns.nameColumn ?? "hostname, host, fqdn or name";
    throw new OperatorError("invalid", `${file}: found no header with a column ${wanted}`, {
      hint: "add a header row, or name the column of host names with --name-column",
    });
  }
  findColumn(file, header, header.titles[header.name] ?? "");
  const chosen = columns.addressColumns?.map((title) => findColumn(file, header, title));
  return { ...header, addresses: chosen ?? header.addresses };
}

function refuseRuleTable(file: string, lines: readonly string[]): void {
  const at = lines.findIndex((line) =>
    DELIMITERS.some((delimiter) => isRuleTable(parseTitles(line, delimiter).map(normalizeTitle))),
  );
  if (at < 0) return;
  const problem = "these are the columns of firewall rules, and this command reads only hosts";
  throw new OperatorError("invalid", `${file}:${at + 1}: ${problem}`, {
    hint: "write the rules as rulesets; if each row is a host, name its column with --name-column",
  });
}

function parseTitles(line: string, delimiter: string): readonly string[] {
  try {
    return (parse(line, { delimiter, trim: true })[0] ?? []).map((title) => title.trim());
  } catch (error) {
    if (error instanceof CsvError) return [];
    throw error;
  }
}

function findColumn(file: string, { line, titles }: Header, title: string): number {
  const normalized = titles.map(normalizeTitle);
  const column = normalized.indexOf(normalizeTitle(title));
  if (column >= 0 && column === normalized.lastIndexOf(normalizeTitle(title))) return column;
  const problem = column < 0 ? "there is no column" : "several columns are named";
  throw new OperatorError("invalid", `${file}:${line}: ${problem} "${title}"`, {
    hint: `the columns are: ${titles.join(", ")}`,
  });
}

/** The exact title tells apart columns such as `Disk` and `Disk %`. */
function findChosenColumn(file: string, header: Header, title: string): number {
  const column = header.titles.indexOf(title);
  const isUnique = column >= 0 && column === header.titles.lastIndexOf(title);
  return isUnique ? column : findColumn(file, header, title);
}

/** Returns the columns that become labels by default, by key. Warns about those that it skips. */
function findLabelColumns(
  file: string,
  header: Header,
  rows: readonly Row[],
  findings: FindingLine[],
): ReadonlyMap<string, number> {
  const at = { file, line: header.line };
  const labels = new Map<string, number>();
  for (const [column, title] of header.titles.slice(0, lastFilled(header.titles) + 1).entries()) {
    if (column === header.name || header.addresses.includes(column)) continue;
    // Spreadsheets export a margin as leading columns without a title.
    if (column < header.titles.findIndex(Boolean)) continue;
    if (normalizeTitle(title) === "") {
      findings.push(warningAt(at, "column", title, `skipped: column ${column + 1} has no name`));
      continue;
    }
    if (
      isFreeText(
        title,
        rows.map(({ cells }) => cells[column] ?? ""),
      )
    ) {
      findings.push(warningAt(at, "column", title, "skipped: free text; see --labels"));
      continue;
    }
    const key = labelKeyOf(title);
    const other = labels.get(key);
    if (other !== undefined) {
      const problem = `the columns "${header.titles[other]}" and "${title}" would both become the label ${key}`;
      throw new OperatorError("invalid", `${file}:${header.line}: ${problem}`, {
        hint: "rename the column, or choose columns with --labels KEY=COLUMN,...",
      });
    }
    if (key !== hyphenate(title))
      findings.push(warningAt(at, "column", "", `"${title}" -> ${key}`));
    labels.set(key, column);
  }
  return labels;
}

/** Returns the default label key for a column: `Cost Center` becomes `cost-center`. */
export function labelKeyOf(title: string): string {
  return toLabelKey(hyphenate(title));
}

function hyphenate(title: string): string {
  return title.toLowerCase().replace(/\s+/g, "-");
}

/** Parses the rows below the header. Quoting is strict, because a stray quote can swallow rows. */
function parseRows(file: string, lines: readonly string[], header: Header): Row[] {
  const rows: Row[] = [];
  let line = header.line + 1;
  try {
    parse(lines.slice(header.line).join("\n"), {
      delimiter: header.delimiter,
      record_delimiter: "\n",
      relax_column_count: true,
      trim: true,
      on_record: (cells, { lines: parsed }) => {
        rows.push({ line, cells: cells.map((cell) => cell.trim()) });
        line = header.line + parsed + 1;
        return null;
      },
    });
  } catch (error) {
    throw error instanceof CsvError ? quotingError({ file, line }) : error;
  }
  return rows;
}

function quotingError({ file, line }: Position): OperatorError {
  return new OperatorError("invalid", `${file}:${line}: a quote is misplaced or not closed`, {
    hint: 'put the whole cell in quotes, and write a quote inside it as ""',
  });
}
