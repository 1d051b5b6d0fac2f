package datadir

import (
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
)

const crashFile = "crash.txt"

// CatchCrash has this process write the output of a crash to a file, too. It returns why the
// last process crashed, empty if it did not; the rest of that output stays in the directory.
func (d *Dir) CatchCrash() (reason string) {
	path := filepath.Join(d.path, crashFile)
	if last, err := os.ReadFile(path); err == nil && len(last) > 0 {
		reason = crashReason(string(last))
		_ = os.Rename(path, path+Previous) // the copy is only for operators, so an error does not matter
		d.log.Error().
			Str("reason", reason).
			Str("kept_as", crashFile+Previous).
			Msg("the last process of this node crashed")
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err == nil {
		err = debug.SetCrashOutput(f, debug.CrashOptions{})
		_ = f.Close() // the runtime has its own descriptor
	}
	if err != nil {
		d.log.Warn().Err(err).Msg("the output of a crash cannot be kept in the data directory")
	}
	return reason
}

// crashReason returns the line of a crash that says why. It is empty if the process was killed
// by a signal from outside, as by SIGQUIT.
func crashReason(output string) string {
	const most = 200 // bytes
	for line := range strings.Lines(output) {
		if strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ") {
			line = strings.TrimSpace(line)
			return strings.ToValidUTF8(line[:min(len(line), most)], "")
		}
	}
	return ""
}
