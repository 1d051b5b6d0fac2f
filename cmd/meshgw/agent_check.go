package main

import (
	"errors"
	"io"
	"os"
	"syscall"

	"github.com/meshgw/meshgw/node"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// checkAgent checks what a node would start with. It prints warnings and returns the mistakes.
func checkAgent(flags map[string][]string, file string, stdout, stderr io.Writer) error {
	cfg, err := settings.Load(flags, os.Environ(), file)
	if err != nil {
		return err
	}
	for _, warning := range cfg.Warnings() {
		printf(stderr, "warning: %s\n", warning)
	}
	const write = 2 // W_OK
	if err := syscall.Access(cfg.DataDir, write); err != nil && !errors.Is(err, os.ErrNotExist) {
		printf(stderr, "warning: this user can't write to the data directory %s: %v\n", cfg.DataDir, err)
	}
	if file := cfg.Log.AccessFile; file != "" {
		if err := checkWritable(file); err != nil {
			printf(stderr, "warning: this user can't write the access log %s: %v\n", file, err)
		}
	}
	if err := errors.Join(node.CheckFiles(cfg), checkRouteFile(cfg.RoutesFile)); err != nil {
		return err
	}
	printf(stdout, "the settings are valid\n")
	return nil
}

// checkRouteFile returns the mistakes in the route file of a node; path may be empty.
func checkRouteFile(path string) error {
	if path == "" {
		return nil
	}
	source, err := routefile.FileReader{Open: openFile}.File(path)
	if err != nil {
		return err
	}
	return check([]routefile.Source{source}).Err()
}
