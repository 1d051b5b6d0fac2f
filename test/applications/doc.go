// Package applications tests the manual's recipes for self-hosted applications. Each test serves the route file of a
// section of docs/applications.md, in front of a stand-in that responds as the application does.
package applications
