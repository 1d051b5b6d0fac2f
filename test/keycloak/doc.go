// Package keycloak tests the methods login, jwt and introspect with real Keycloak. Its tests have the build tag sso.
// Run them with `make test-keycloak`, which installs Keycloak.
package keycloak
