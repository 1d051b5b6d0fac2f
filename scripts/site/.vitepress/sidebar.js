import fs from 'node:fs'
import path from 'node:path'

import { siteLink } from './markdown.js'
import { docs } from './project.js'

// sidebar returns the headings of docs/README.md as groups, with the pages that they link to.
// The pages that only docs/reference.md lists are shown below that page.
export function sidebar() {
  const listed = new Set(['/index.md'])
  const sections = []
  const groups = []
  for (const part of read('README.md').split(/^(?=###? )/m).slice(1)) {
    const [, level, text] = part.match(/^(#+) (.*)/)
    const group = { text, items: [], collapsed: level === '###' }
    const siblings = level === '##' ? sections : sections.at(-1).items
    siblings.push(group)
    groups.push([group, part])
  }
  // A page belongs where a list or a table names it, even if an earlier sentence mentions it.
  for (const [group, part] of groups) {
    group.items.unshift(...newPages(part, entry, listed))
  }
  for (const [group, part] of groups) {
    group.items.unshift(...newPages(part, anyLink, listed))
  }
  const reference = groups.flatMap(([group]) => group.items).find((item) => item.link === '/reference.md')
  reference.items = newPages(read('reference.md'), entry, listed)
  reference.collapsed = true
  return sections
}

const anyLink = /\[([^\]]+)\]\(([^)#]+)\)/g
const entry = new RegExp(/^(?:-|\d+\.|\|) /.source + anyLink.source, 'gm')

function read(page) {
  return fs.readFileSync(path.join(docs, page), 'utf8')
}

// newPages returns an item for each link to a page that is not yet listed, and adds the page to listed.
function newPages(markdown, pattern, listed) {
  const items = []
  for (const [, text, href] of markdown.matchAll(pattern)) {
    const link = siteLink(href, path.join(docs, 'README.md'))
    if (link.startsWith('/') && !listed.has(link)) {
      listed.add(link)
      items.push({ text: text.replaceAll('`', '').replaceAll('<', '&lt;'), link }) // VitePress reads the text as HTML.
    }
  }
  return items
}
