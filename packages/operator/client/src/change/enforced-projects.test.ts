import { create } from "@bufbuild/protobuf";
import { ContainerNoteKind, WorkloadStatusSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { findStoppedBuilds } from "./enforced-projects.ts";

it("warns of builds only for the projects that a host names, or may have left out", () => {
  const status = (workload: string, names: string[], count: number) =>
    create(WorkloadStatusSchema, {
      workload,
      containerNotes: [
        { kind: ContainerNoteKind.NOT_ADMITTED, names: ["sho"], count: 9 },
        { kind: ContainerNoteKind.DEFAULT_NETWORK, names, count },
      ],
    });
  const statuses = [status("a", ["shop (api, db)", "vault"], 2), status("b", ["other"], 6)];
  const projects = ["a shop", "a sho", "a api", "a vault", "b shop", "c shop"].map((text) => {
    const [host = "", project = ""] = text.split(" ");
    return { host, project };
  });
  expect(findStoppedBuilds(projects, statuses)).toEqual({
    stopsBuilds: [projects[0], projects[3]],
    mayStopBuilds: [projects[4]],
  });
});
