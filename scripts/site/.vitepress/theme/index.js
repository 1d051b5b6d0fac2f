// The default theme, with Mermaid diagrams.
import mermaidURL from '@mermaid-js/tiny/dist/mermaid.tiny.js?url'
import { onContentUpdated, useData } from 'vitepress'
import DefaultTheme from 'vitepress/theme'
import { watch } from 'vue'

import './style.css'

export default {
  extends: DefaultTheme,
  setup() {
    const { isDark } = useData()
    const draw = () => drawDiagrams(isDark.value)
    onContentUpdated(draw)
    watch(isDark, draw)
  },
}

let mermaidLoaded
let diagramCount = 0

// Mermaid is loaded as a prebuilt script, because bundling it would take longer than the rest of the build.
function loadMermaid() {
  mermaidLoaded ??= new Promise((onload, onerror) => {
    document.head.append(Object.assign(document.createElement('script'), { src: mermaidURL, onload, onerror }))
  })
  return mermaidLoaded
}

async function drawDiagrams(dark) {
  for (const diagram of document.querySelectorAll('.diagram')) {
    await loadMermaid()
    window.mermaid.initialize({ startOnLoad: false, theme: dark ? 'dark' : 'neutral' })
    diagramCount++
    const { svg } = await window.mermaid.render(`diagram-${diagramCount}`, diagram.dataset.source)
    diagram.innerHTML = svg
    // On a phone, a wide diagram scrolls instead of shrinking until it is unreadable.
    const { style } = diagram.firstElementChild
    style.minWidth = `min(600px, ${style.maxWidth})`
  }
}
