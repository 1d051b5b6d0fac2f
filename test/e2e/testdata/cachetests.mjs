// Runs the tests of the npm package http-cache-tests through the cache at the URL in the first argument, and prints
// the outcomes as JSON. A test has passed only if the tests that it depends on have passed too.

import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";

const root = `${process.cwd()}/node_modules/http-cache-tests/`;
const load = (path) => import(pathToFileURL(root + path));
const { default: suites } = await load("tests/index.mjs");
const { runTests, getResults } = await load("client/runner.mjs");

await runTests(suites, createRequire(root)("node-fetch"), false, process.argv[2], 25);
const results = getResults();
const tests = new Map(suites.flatMap((suite) => suite.tests).map((test) => [test.id, test]));
const passed = (id) => results[id] === true && (tests.get(id).depends_on ?? []).every(passed);
const outcomes = Object.keys(results).map((id) => ({ id, kind: tests.get(id).kind ?? "required", passed: passed(id), detail: String(results[id]) }));
console.log(JSON.stringify(outcomes));
