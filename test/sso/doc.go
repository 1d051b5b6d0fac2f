// Package sso tests single sign-on with the OpenID Connect providers that Debian packages, in Chromium and Firefox.
// It also tests tenant_claim with such a provider, and resource_metadata with the official MCP SDK.
// Its tests have the build tag sso. Run them with `make test-sso`, which installs the packages.
package sso
