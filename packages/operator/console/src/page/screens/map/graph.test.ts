import { describe, expect, it } from "vitest";
import { flowCellKey } from "../../../shared/matrix.ts";
import { MAX_NEIGHBOURS, mapView, trafficGraph } from "./graph.ts";
import { layOut, NODE } from "./layout.ts";

const group = (key) => ({
  key,
  kind: "label",
  groups: 1,
  size: 1,
  cidrs: [],
  open: 0,
  isEverywhere: key === "monitor",
});

/** Builds a graph from allowed pairs, and from observed ones as [connections, not allowed]. */
function graphOf(names, allowed, observed, { isWhole = true, ...options } = {}) {
  const groups = names.map(group);
  const cells = names.map((from) =>
    names.map((to) => ({ verdict: allowed.includes(`${from}>${to}`) ? "all" : "none", ports: "" })),
  );
  const counts = Object.entries(observed ?? {}).map(([pair, [connections, notAllowed]]) => [
    flowCellKey(...pair.split(">").map(group)),
    { connections, notAllowed },
  ]);
  return trafficGraph(
    { rows: groups, columns: groups, cells },
    observed && { cells: new Map(counts), isWhole },
    { isSymmetric: true, showsEverywhere: true, showsUnused: true, ...options },
  );
}

const edgesOf = ({ edges }) =>
  edges.map(({ from, to, kind }) => `${from.group.key}>${to.group.key} ${kind}`);

describe("the map", () => {
  const names = ["web", "api", "db", "monitor", "alone"];
  const allowed = ["web>api", "api>db", "monitor>db"];
  const observed = { "web>api": [9, 0], "web>db": [2, 2], "monitor>web": [1, 1] };

  it("marks edges as denied, used or unused, and leaves out groups without any", () => {
    const graph = graphOf(names, allowed, observed);
    expect(edgesOf(graph)).toEqual([
      "web>db denied",
      "monitor>web denied",
      "web>api used",
      "api>db unused",
      "monitor>db unused",
    ]);
    expect(graph.nodes).toHaveLength(4);
  });

  it("calls nothing unused if the record has gaps or is unavailable", () => {
    expect(edgesOf(graphOf(names, ["api>db"], {}, { isWhole: false }))).toEqual(["api>db unknown"]);
    expect(edgesOf(graphOf(names, ["api>db"], undefined))).toEqual(["api>db unknown"]);
  });

  it("never hides denied traffic", () => {
    const hiding = { showsEverywhere: false, showsUnused: false };
    expect(edgesOf(graphOf(names, allowed, observed, hiding))).toEqual([
      "web>db denied",
      "monitor>web denied",
      "web>api used",
    ]);
  });

  it("keeps sources and destinations apart if their filters differ", () => {
    const graph = graphOf(["prod"], ["prod>prod"], {}, { isSymmetric: false });
    expect(graph.nodes).toHaveLength(2);
  });

  it("shows a small fleet whole, unless a group is chosen", () => {
    const graph = graphOf(names, allowed, observed);
    expect(mapView(graph, "gone")).toEqual({ ...graph, listed: graph.edges });
    expect(edgesOf(mapView(graph, "api"))).toEqual(["web>api used", "api>db unused"]);
  });

  it("starts a large fleet at its denied traffic, and lists the edges that it cannot draw", () => {
    const many = Array.from({ length: 50 }, (_, index) => `g${index}`);
    const pairs = many.flatMap((from) => many.map((to) => `${from}>${to}`));
    const view = mapView(graphOf(many, pairs, { "g49>g38": [1, 1] }), "");
    expect(view.centre.key).toBe("g38");
    expect(edgesOf(view)[0]).toBe("g49>g38 denied");
    expect(view.edges).toHaveLength(2 * MAX_NEIGHBOURS);
    expect(view.listed).toHaveLength(2 * many.length - 1);
  });

  it.each([1, 3, 8])("keeps every path inside the picture of %i fully connected groups", (size) => {
    const ids = Array.from({ length: size }, (_, index) => `g${index}`);
    const links = ids.flatMap((from) => ids.map((to) => ({ id: from + to, from, to, weight: 1 })));
    const { top, width, height, paths } = layOut(links);
    // A curve stays within its control points. A loop's are relative, and fit in the margin.
    const absolute = [...paths.values()].map((path) => path.replace(/c.*/, "")).join(" ");
    const points = Array.from(absolute.matchAll(/([-\d.]+),([-\d.]+)/g), ([, x, y]) => [
      +x,
      y - top,
    ]);
    expect(points.length).toBeGreaterThanOrEqual(links.length);
    expect(points.filter(([x, y]) => x <= 0 || x >= width || y <= 0 || y >= height)).toEqual([]);
  });

  it("lays out cycles and loops without overlapping nodes", () => {
    const pairs = ["web>api", "api>web", "api>api", "api>db", "db>web", "monitor>db"];
    const { edges } = graphOf(names, pairs, {});
    const links = edges.map(({ id, from, to }) => {
      return { id, from: from.id, to: to.id, weight: from.group.key === "web" ? 5 : 1 };
    });
    const { boxes, paths } = layOut(links);
    const heavy = links.find(({ weight }) => weight === 5);
    expect(boxes.get(heavy.from).x).toBeLessThan(boxes.get(heavy.to).x);
    for (const path of paths.values()) expect(path).toMatch(/^M[-\d., CHc]+$/);
    const all = [...boxes.values()];
    for (const a of all) {
      const overlapping = all.filter(
        (b) => Math.abs(a.x - b.x) < NODE.width && Math.abs(a.y - b.y) < NODE.height,
      );
      expect(overlapping).toEqual([a]);
    }
  });
});
