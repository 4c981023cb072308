// A test of a user's project that is killed while it runs.
import { writeFileSync } from "node:fs";
import { start } from "ottla";
import { test } from "vitest";

test("hangs", { timeout: 300_000 }, async () => {
  await start();
  writeFileSync("started", "");
  await new Promise(() => undefined);
});
