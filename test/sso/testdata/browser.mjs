// Usage: node browser.mjs chrome|firefox EXECUTABLE PORT
//
// Starts a browser with one tab, and lets a test drive it. POST /open loads the URL in the body, and POST /evaluate
// returns the result of the expression in the body. The browser resolves no names, so it stays on this machine.
import http from "node:http";
import {text} from "node:stream/consumers";
import puppeteer from "puppeteer-core";

const [kind, executablePath, port] = process.argv.slice(2);
const browser = await puppeteer.launch({
  browser: kind,
  executablePath,
  timeout: 180_000,
  args: kind === "chrome" ? ["--no-sandbox", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE 127.0.0.2"] : [],
  extraPrefsFirefox: {"network.dns.disabled": true, "network.proxy.type": 0},
});
const tab = await browser.newPage();
const commands = {
  "/open": async (url) => void (await tab.goto(url, {waitUntil: "domcontentloaded", timeout: 120_000})),
  "/evaluate": (expression) => tab.evaluate(expression),
  "/close": () => browser.close(),
};

http.createServer(async (request, response) => {
  try {
    response.end(String(await commands[request.url](await text(request))));
  } catch (error) {
    response.writeHead(500).end(String(error));
  }
}).listen(port, "127.0.0.1");
