import fs from 'node:fs'
import path from 'node:path'

import { apiPage, site } from './project.js'

// The addresses of removed pages, each with the page or the section that now has its subject.
export const redirects = {
  'access-log.html': 'observability.html',
  'editors.html': 'route-files.html',
  'listeners.html': 'routing.html#listeners',
  'llm-budgets.html': 'token-limits.html',
  'overload.html': 'memory.html',
  'reference/admin-api-objects.html': apiPage,
  'reference/aggregation.html': 'aggregation.html#details',
  'reference/authentication.html': 'authentication.html',
  'reference/cells.html': 'cells.html#details',
  'reference/controllers.html': 'controllers.html',
  'reference/data-states.html': 'recover.html#data-states',
  'reference/dns.html': 'dns.html#details',
  'reference/error-pages.html': 'error-pages.html#details',
  'reference/grpc-clients.html': 'grpc-clients.html#details',
  'reference/health-checks.html': 'health-checks.html',
  'reference/kong.html': 'kong.html#details',
  'reference/nodes.html': 'nodes.html#details',
  'reference/scale-to-zero.html': 'scale-to-zero.html#details',
  'reference/source-tokens.html': 'controllers.html#rules-for-source-tokens',
  'regional-limits.html': 'limits.html#a-count-for-each-region',
  'reliability.html': 'stability.html',
  'startup.html': 'recover.html',
  'traffic-splitting.html': 'canary-rollouts.html#split-traffic-by-weight',
  'upgrade-older.html': 'upgrade.html',
}

// writeRedirects writes a small page for each redirect, because GitHub Pages cannot respond with 301.
export function writeRedirects(outDir) {
  for (const [from, to] of Object.entries(redirects)) {
    const target = site.pathname + to
    const [page, section = ''] = target.split(/(?=#)/)
    const html = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="robots" content="noindex">
<title>This page has moved</title>
<script>location.replace('${page}' + (location.hash || '${section}'))</script>
<noscript><meta http-equiv="refresh" content="0; url=${target}"></noscript>
<p>This page has <a href="${target}">moved</a>.</p>
</html>
`
    fs.writeFileSync(path.join(outDir, from), html, { flag: 'wx' }) // A redirect must not replace a page.
  }
}
