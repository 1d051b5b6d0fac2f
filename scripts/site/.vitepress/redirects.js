import fs from 'node:fs'
import path from 'node:path'

import { apiPage, site } from './project.js'

// The addresses of removed pages, each with the page that now has its subject.
export const redirects = {
  'access-log.html': 'observability.html',
  'editors.html': 'route-files.html',
  'llm-budgets.html': 'token-limits.html',
  'overload.html': 'memory.html',
  'reference/admin-api-objects.html': apiPage,
  'reliability.html': 'stability.html',
  'upgrade-older.html': 'upgrade.html',
}

// writeRedirects writes a small page for each redirect, because GitHub Pages cannot respond with 301.
export function writeRedirects(outDir) {
  for (const [from, to] of Object.entries(redirects)) {
    const target = site.pathname + to
    const html = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="robots" content="noindex">
<title>This page has moved</title>
<script>location.replace('${target}' + location.hash)</script>
<noscript><meta http-equiv="refresh" content="0; url=${target}"></noscript>
<p>This page has <a href="${target}">moved</a>.</p>
</html>
`
    fs.writeFileSync(path.join(outDir, from), html, { flag: 'wx' }) // A redirect must not replace a page.
  }
}
