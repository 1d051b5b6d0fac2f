// Package settings loads the settings of a node. Flags override the environment, which overrides the
// file, which overrides the defaults. One table describes all settings. All errors are reported
// together, each with its location.
package settings
