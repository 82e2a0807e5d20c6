/** Which annotations apply to each service of a workload. */
import { isMapping, type Mapping } from "@ringwall/text-formats";

/** Keeps a report within one message. */
const MAX_ENTRIES = 1000;
const MAX_NAME_LENGTH = 128;

const NO_ENTRY = "it is served, but the annotations have no entry for it, or an empty one";
const NOT_LISTED = "it has annotations, but is not in the list of services";

type Annotations = Readonly<Record<string, string>>;

/** One service's own annotations. */
interface ServiceEntry {
  readonly service: string;
  readonly annotations: Annotations;
}

/** The services of a workload, with either one set of annotations for all or one for each. */
export interface Description {
  /** Keys of the services that the workload provides. */
  readonly services?: readonly string[];
  readonly annotations?: Annotations;
  /** If present, `annotations` is not used. */
  readonly serviceAnnotations?: readonly ServiceEntry[];
  /** The first doubt about the file that they are from. */
  readonly annotationProblem?: string;
}

/** The content of an annotations file, or of a guest's `annotations`. */
export type GivenAnnotations = Omit<Description, "services">;

/** A service and the annotations that apply to it. */
export interface ServiceDescription extends ServiceEntry {
  /** Why the service gets no endpoint. Its annotations are then empty. */
  readonly problem?: string;
}

/** Returns each listed service once, followed by the entries for services that are not listed. */
export function describeServices(description: Description): ServiceDescription[] {
  const { services, annotations = {}, serviceAnnotations } = description;
  const listed = new Set(services);
  if (serviceAnnotations === undefined)
    return [...listed].map((service) => ({ service, annotations }));
  const entries = new Map(serviceAnnotations.map((entry) => [entry.service, entry]));
  const refused = (service: string, problem: string) => ({
    service: service.slice(0, MAX_NAME_LENGTH),
    annotations: {},
    problem,
  });
  return [
    ...[...listed].map((service) => {
      const entry = entries.get(service);
      const isDescribed = entry !== undefined && Object.keys(entry.annotations).length > 0;
      return isDescribed ? entry : refused(service, NO_ENTRY);
    }),
    ...[...entries.keys()].flatMap((key) => (listed.has(key) ? [] : refused(key, NOT_LISTED))),
  ];
}

/** Reads a map of annotations, or a map from services to such maps. Calls `report` for each error. */
export function readAnnotationValues(
  given: Mapping,
  report: (error: string) => void,
): GivenAnnotations {
  const entries = Object.entries(given);
  const [nested] = entries.find(([, value]) => isMapping(value)) ?? [];
  if (nested === undefined) return { annotations: readStrings(given, report) };
  if (entries.length > MAX_ENTRIES)
    report(`the annotations describe ${entries.length} services; the limit is ${MAX_ENTRIES}`);
  const serviceAnnotations = entries.map(([service, value]) => {
    if (isMapping(value))
      return {
        service,
        annotations: readStrings(value, (error) => report(`${service}: ${error}`)),
      };
    // YAML reads a key with nothing below it as null.
    if (value !== null)
      report(`"${service}" is outside any service; move it into one, such as ${nested}`);
    return { service, annotations: {} };
  });
  return { serviceAnnotations };
}

function readStrings(given: Mapping, report: (error: string) => void): Annotations {
  const entries = Object.entries(given).flatMap(([key, value]) => {
    if (typeof value === "string") return [[key, value] as const];
    report(`put the value of the annotation ${key} in quotes`);
    return [];
  });
  return Object.fromEntries(entries);
}
