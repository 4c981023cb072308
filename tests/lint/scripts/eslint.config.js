// ESLint's settings for the scripts of tests/ and scripts/, which have no package with a linter.
import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import globals from "globals";
import typescript from "typescript-eslint";

const SITE = ["scripts/parts/site/*.js"];

export default defineConfig(
  js.configs.recommended,
  { ignores: SITE, languageOptions: { globals: globals.node } },
  {
    files: SITE,
    languageOptions: { globals: { ...globals.browser, elasticlunr: false, MiniSearch: false } },
  },
  { files: ["**/*.{ts,mts,cts}"], extends: [typescript.configs.recommended] },
);
