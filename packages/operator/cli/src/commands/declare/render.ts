import { checkAllFiles, readDeclaredRepo } from "@ringwall/changes";
import { count } from "@ringwall/client";
import { keepsLayers, layeredTree } from "@ringwall/declared";
import { Command } from "commander";
import { gatewayOption, profileOption, requireProfile } from "../../declared/options.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { showWarnings } from "../shared/commit-result.ts";

interface RenderOptions {
  readonly repo: string;
  readonly gateway?: string;
  readonly profile: string;
}

/** JSON has the whole digest. */
const DIGEST_DIGITS = 12;

/** `ringwall render`: what a declared repo stands for, without looking at the live side. */
export function renderCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Renders a declared repo for one environment and lists the resulting files.\nAll " +
        "findings are shown at once. The live configuration is neither read nor written.",
    )
    .option("--repo <path>", "declared repo, with targets/ and gateways/", ".")
    .addOption(gatewayOption())
    .addOption(profileOption())
    .action((options: RenderOptions, command: Command) =>
      withSession(context, command, (session) => render(session, options)),
    );
}

async function render(session: Session, options: RenderOptions): Promise<void> {
  const { out } = session;
  const profile = requireProfile(options.profile);
  const repo = checkAllFiles(await readDeclaredRepo(session, profile, options));
  const { rendered, target } = repo;
  showWarnings(session, repo.warnings);
  const tree = keepsLayers(profile) ? layeredTree(rendered.layers) : rendered.tree;
  const files = [...tree].map(([path, content]) => ({
    path,
    sha256: content.sha256,
    bytes: content.size,
    source: rendered.sources.get(keepsLayers(profile) ? path : `environment/${path}`) ?? "",
  }));
  const document = {
    gateway: target.gateway,
    environment: target.environment,
    profile: profile.name,
    renderSha256: rendered.renderSha256,
    files,
    uuidsMinted: rendered.uuidsMinted,
    opaque: rendered.opaque,
    warnings: repo.warnings,
  };
  type Row = (typeof files)[number];
  out.result(document, () => [
    ...out.table<Row>(
      [
        { title: "BYTES", cell: ({ bytes }) => `${bytes}`, align: "right" },
        { title: "FILE", cell: ({ path, source }) => (keepsLayers(profile) ? source : path) },
      ],
      files,
    ),
    ...rendered.uuidsMinted.map((key) => out.paint.dim(`UUID generated for ${key}`)),
    ...rendered.opaque.map((path) =>
      out.paint.dim(`${path} is not in the gateway's layout and is copied unchanged`),
    ),
    `${count(files.length, "file")}, render ${rendered.renderSha256.slice(0, DIGEST_DIGITS)}`,
  ]);
}
