// `npm run generate manifests` writes the manifests in deploy/kubernetes from the Helm chart.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { PLAIN_FOLDER, plainManifests } from "./plain-manifests.ts";

for (const [file, text] of plainManifests()) writeFileSync(join(PLAIN_FOLDER, file), text);
