// The addresses and paths that the configuration and the tests share.
import path from 'node:path'
import { fileURLToPath } from 'node:url'

export const root = fileURLToPath(new URL('../../..', import.meta.url))
export const docs = path.join(root, 'docs')

export const site = new URL('https://meshgw.github.io/meshgw/')
export const repository = 'https://github.com/meshgw/meshgw'

// Links to files that are not pages lead here. The release workflow sets SITE_REF to its tag.
export const sources = `${repository}/blob/${process.env.SITE_REF || 'main'}/`

// The files that the site serves unchanged, by address. Users' files refer to these addresses, so never change one.
export const downloads = {
  'schemas/routes.json': 'routetable/schema.json',
  'schemas/settings.json': 'docs/reference/settings.schema.json',
  'openapi.json': 'node/admin/openapi/openapi.json',
}

// The page on which Swagger UI shows openapi.json. It is not built by VitePress.
export const apiPage = 'reference/admin-api-calls.html'

// The files of that page, by address.
export const apiFiles = {
  [apiPage]: 'scripts/site/api/page.html',
  'swagger-ui/start.js': 'scripts/site/api/start.js',
  ...Object.fromEntries(
    ['swagger-ui.css', 'swagger-ui-bundle.js', 'swagger-ui-bundle.js.LICENSE.txt', 'LICENSE', 'NOTICE'].map((name) => [
      `swagger-ui/${name}`,
      `scripts/site/node_modules/swagger-ui-dist/${name}`,
    ]),
  ),
}
