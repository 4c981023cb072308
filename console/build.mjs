// Bundles the console. Usage: node build.mjs OUTDIR
import { join } from "node:path";
import process from "node:process";
import { fileURLToPath, URL } from "node:url";
import { copyFile } from "node:fs/promises";
import { build } from "esbuild";

const root = fileURLToPath(new URL(".", import.meta.url));
const outdir = process.argv[2];
if (outdir === undefined) {
  process.stderr.write("Usage: node build.mjs OUTDIR\n");
  process.exit(2);
}

await build({
  entryPoints: { app: join(root, "src/main.tsx") },
  outdir,
  bundle: true,
  minify: true,
  target: ["chrome111", "firefox121", "safari16.4"],
  logLevel: "warning",
});
for (const name of ["index.html", "icon.svg"]) {
  await copyFile(join(root, "src", name), join(outdir, name));
}
