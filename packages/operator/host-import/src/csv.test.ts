import { describe, expect, it } from "vitest";
import { type CsvColumns, readCsvHosts } from "./csv.ts";

function read(lines: readonly string[], columns: CsvColumns = {}) {
  const { entries, findings } = readCsvHosts("hosts.csv", lines.join("\r\n"), columns);
  return {
    hosts: entries.map((each) => ({ ...each, labels: Object.fromEntries(each.labels) })),
    findings,
  };
}

describe("readCsvHosts", () => {
  it.each([",", ";", "\t", "|"])("finds the header and the delimiter %j below a title", (mark) => {
    const row = (...cells: string[]) => cells.join(mark);
    expect(
      read(["Name", "", row("Host Name", "IP", "Cost Center"), row("db-1", "10.0.0.1", "007")]),
    ).toMatchObject({
      hosts: [{ line: 4, name: "db-1", addresses: ["10.0.0.1"], labels: { "cost-center": "007" } }],
      findings: [{ line: 1, warning: true, message: "skipped: above the header" }],
    });
  });

  it.each([
    "Name,Source IP,Destination IP,Protocol,Port,Action",
    "Source;Destination;Service",
    "Name,Direction,IpProtocol,FromPort,ToPort,CidrIp",
  ])("refuses the firewall rules %s", (header) => {
    expect(() => read([header])).toThrow("hosts.csv:1: these are the columns of firewall rules");
  });

  it("reads hosts that have a source, a port and a protocol", () => {
    const rows = ["Name,Source,Port,Protocol", "a,cmdb,22,ssh"];
    expect(read(rows, { nameColumn: "Name" }).hosts).toHaveLength(1);
    expect(read([`${rows[0]},IP`, `${rows[1]},10.0.0.1`]).hosts).toHaveLength(1);
  });

  it("reads several addresses from a cell, and counts the lines inside quotes", () => {
    const { hosts } = read(["host,ip", 'a,"10.0.0.1', 'fd00::1; 10.0.0.2"', "b,DHCP", "c,N/A"]);
    expect(hosts).toMatchObject([
      { line: 2, addresses: ["10.0.0.1", "fd00::1", "10.0.0.2"] },
      { line: 4, addresses: [] },
      { line: 5, addresses: [] },
    ]);
  });

  it("refuses rows whose cells may have shifted, and skips a repeated header", () => {
    const rows = ["a,db", "b,db,prod,extra", "Host,Role,Env", ",,", "c,web,"];
    const { hosts, findings } = read(["host,role,env", ...rows]);
    expect(hosts.map(({ name, labels }) => [name, labels])).toEqual([["c", { role: "web" }]]);
    expect(findings).toMatchObject([
      { line: 2, path: "a", warning: false },
      { line: 3, path: "b", warning: false },
      { line: 4, warning: true },
    ]);
  });

  it.each([",Total,", ",TOTAL:,2", "Total,2,", "Grand Total", ",web Total,1", "Total: 2 hosts,,"])(
    "skips the summary row %j with a warning",
    (row) => {
      expect(read(["site,host,ip", "a,db-1,10.0.0.1", row])).toMatchObject({
        hosts: [{ name: "db-1" }],
        findings: [{ line: 3, warning: true, message: "skipped: a summary row" }],
      });
    },
  );

  it.each(["a,total,10.0.0.1", "a,total-1,", "a,total.example.com,", "Total,db-1,", "a,sum,"])(
    "reads %j as a host",
    (row) => expect(read(["site,host,ip", row]).hosts).toHaveLength(1),
  );

  it("makes a label of free text only if its column is chosen", () => {
    const lines = ["host,role,Notes", "a,db,Ask Ann first"];
    expect(read(lines).hosts[0]?.labels).toEqual({ role: "db" });
    expect(read(lines).findings).toMatchObject([{ path: "Notes", warning: true }]);
    const labels = new Map([["note", "Notes"]]);
    expect(read(lines, { labels }).hosts[0]?.labels).toEqual({ note: "Ask Ann first" });
  });

  it.each<[string, string[], CsvColumns]>([
    ["hosts.csv: found no header", ["a,10.0.0.1"], {}],
    ["hosts.csv:3: a quote is misplaced", ["host,role", "a,db", 'b,"web', "c,db"], {}],
    ["hosts.csv:1: several columns are named", ["host,Host", "a,b"], {}],
    ['hosts.csv:1: there is no column "lan"', ["host,ip"], { addressColumns: ["lan"] }],
    ["would both become the label cost-center", ["host,Cost Center,cost-center"], {}],
  ])("refuses the whole file: %s", (message, lines, columns) => {
    expect(() => read(lines, columns)).toThrow(message);
  });
});
