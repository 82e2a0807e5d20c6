import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { Protocol, ReportWorkloadRequestSchema, WorkloadRecordSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { readLocality } from "./report-locality.ts";

const [FIRST, SECOND] = ["172.18.0.2", "fd00::2"];

function read(
  report: MessageInitShape<typeof ReportWorkloadRequestSchema>,
  localAddresses: string[] = [],
) {
  const guest = create(WorkloadRecordSchema, { localAddresses });
  return readLocality(create(ReportWorkloadRequestSchema, report), guest, [FIRST, SECOND]);
}

it("takes only the guest's own addresses as local, in canonical form", () => {
  expect(read({ localAddresses: ["FD00:0::2", "10.0.0.1", "x"] }).localAddresses).toEqual([SECOND]);
});

it("keeps an undecided address as it was, and drops the mark of any other", () => {
  expect(read({ undecidedAddresses: [FIRST, SECOND] }, [FIRST]).localAddresses).toEqual([FIRST]);
  expect(read({}, [FIRST]).localAddresses).toEqual([]);
});

it("keeps only the published ports that other machines can call", () => {
  const port = {
    protocol: Protocol.TCP,
    hostAddress: "0.0.0.0",
    hostPort: 8080,
    port: 80,
    addresses: [FIRST],
  };
  const faults = [{ hostAddress: "127.0.0.1" }, { hostPort: 70_000 }, { addresses: ["10.0.0.1"] }];
  const publishedPorts = [port, ...faults.map((fault) => ({ ...port, ...fault }))];
  expect(read({ publishedPorts }).publishedPorts).toMatchObject([port]);
});
