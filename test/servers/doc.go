// Package servers compares the migration guides with the proxies that they replace, and evaluates the alerting rules and
// the dashboard with Prometheus. It also runs Django and the manual's auth services behind the gateway, and the recipes
// for payments and for usage by day. Its tests have the build tag servers, and make test-servers installs the programs.
package servers
