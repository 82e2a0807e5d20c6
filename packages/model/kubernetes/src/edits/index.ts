export { type ManifestItem, readManifest } from "./read-manifest.ts";
export { type PolicyEdit, type TranslatedEdit, translateEdit } from "./translate-edit.ts";
export { editsRoutes, withRouteEdit } from "./translate-route-edit.ts";
