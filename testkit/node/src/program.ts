// Runs `ottla dev`, and calls its HTTP API.
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { request, type IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { json } from "node:stream/consumers";

function findProgram(): string {
  if (process.platform !== "linux") {
    throw new Error("Ottla runs only on Linux, so use its container image on this system.");
  }
  if (process.env.OTTLA_BINARY) {
    return process.env.OTTLA_BINARY;
  }
  const architecture = process.arch === "x64" ? "amd64" : process.arch;
  const bundled = join(__dirname, "..", "bin", `linux-${architecture}`, "ottla");
  if (!existsSync(bundled)) {
    throw new Error(`This package has no program for ${architecture}; set OTTLA_BINARY.`);
  }
  return bundled;
}

/** Resolves with the program's first line of output, and a function that ends it. */
export async function run(words: string[]): Promise<[string, () => Promise<void>]> {
  // The program ends when its stdin closes, so also if this process is killed.
  const child = spawn(findProgram(), words);
  const ended = new Promise((resolve) => child.once("exit", resolve));
  let messages = "";
  const collect = (text: string) => (messages += text);
  child.stderr.setEncoding("utf8").on("data", collect);
  const line = await new Promise<string>((resolve, reject) => {
    createInterface(child.stdout).once("line", resolve);
    child.once("error", (error) => {
      reject(new Error(`Cannot run Ottla, which needs glibc 2.34: ${error.message}`));
    });
    child.once("close", () => {
      reject(new Error(`Ottla did not start:\n${messages}`));
    });
  });
  process.stderr.write(messages);
  child.stderr.off("data", collect).on("data", (text: string) => process.stderr.write(text));
  // A cluster that nobody stops must not keep the tests from ending.
  child.unref();
  for (const pipe of [child.stdin, child.stdout, child.stderr]) {
    (pipe as Socket).unref();
  }
  const stop = async () => {
    child.ref();
    child.kill();
    await ended;
  };
  return [line, stop];
}

export async function call(method: string, url: string, body?: object): Promise<unknown> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, { method, agent: false }, resolve).on("error", reject).end(JSON.stringify(body));
  });
  const result = await json(response);
  if ((response.statusCode ?? 0) >= 300) {
    throw new Error((result as { error: { message: string } }).error.message);
  }
  return result;
}
