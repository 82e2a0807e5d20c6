import type { FindingLine } from "@ringwall/client";
import { OperatorError } from "@ringwall/client";
import { isLabelKey } from "@ringwall/labels";
import { CsvError, parse } from "csv-parse/sync";
import {
  errorAt,
  type HostEntries,
  type HostEntry,
  type LabelSources,
  type Position,
  warningAt,
} from "./hosts.ts";

/** Which columns to read. Columns that are not specified are recognized by their titles. */
export interface CsvColumns {
  readonly nameColumn?: string;
  readonly addressColumns?: readonly string[];
  /** Default: every column that holds neither the name nor addresses. */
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

/**
 * Reads hosts from CSV text. Every line that has content becomes an entry or a finding.
 * Throws OperatorError `invalid` if the header or the quoting makes the whole file unreadable.
 */
export function readCsvHosts(file: string, text: string, columns: CsvColumns): HostEntries {
  const lines = text.split(/\r\n|\r|\n/);
  const header = findHeader(file, lines, columns);
  const labels = findLabelColumns(file, header, columns.labels);
  const entries: HostEntry[] = [];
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
    } else if (cells.length < width || lastFilled(cells) >= width) {
      const advice =
        cells.length < width
          ? "add the missing cells, even if empty"
          : "quote cells with a delimiter";
      const message = `the header has ${width} cells, this row ${cells.length}; ${advice}`;
      findings.push(errorAt(at, "row", name, message));
    } else {
      const values = [...labels].map(([key, column]) => [key, cells[column] ?? ""] as const);
      entries.push({
        ...at,
        name,
        addresses: header.addresses.flatMap((column) => splitAddresses(cells[column] ?? "")),
        labels: new Map(values.filter(([, value]) => value !== "")),
      });
    }
  }
  return { entries, findings };
}

function normalizeTitle(title: string): string {
  return title.toLowerCase().replace(/[^\p{L}\p{N}]/gu, "");
}

function lastFilled(cells: readonly string[]): number {
  return cells.findLastIndex((cell) => cell !== "");
}

function splitAddresses(cell: string): string[] {
  return cell.match(/[^\s,;|]+/g) ?? [];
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

/** Returns the column of each label key. */
function findLabelColumns(
  file: string,
  header: Header,
  chosen: LabelSources | undefined,
): ReadonlyMap<string, number> {
  if (chosen !== undefined) {
    return new Map([...chosen].map(([key, title]) => [key, findColumn(file, header, title)]));
  }
  const labels = new Map<string, number>();
  for (const [column, title] of header.titles.slice(0, lastFilled(header.titles) + 1).entries()) {
    if (column === header.name || header.addresses.includes(column)) continue;
    // Spreadsheets export a margin as leading columns without a title.
    if (column < header.titles.findIndex(Boolean)) continue;
    const key = labelKeyOf(title);
    if (!isLabelKey(key)) {
      const problem = `the title of column ${column + 1}, "${title}", is not a valid label key`;
      throw new OperatorError("invalid", `${file}:${header.line}: ${problem}`, {
        hint: "rename the column, or choose columns with --labels KEY=COLUMN,...",
      });
    }
    labels.set(key, findColumn(file, header, title));
  }
  return labels;
}

/** Returns the default label key for a column: `Cost Center` becomes `cost-center`. */
export function labelKeyOf(title: string): string {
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
