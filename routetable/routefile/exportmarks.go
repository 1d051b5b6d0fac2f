package routefile

import (
	"bytes"
	"errors"
	"slices"
)

// This file marks the beginning and the end of a YAML export with comments. YAML that is cut off is often still
// valid, and could then restore a route without its authentication.

// The marks cannot change, because exports outlive releases.
const (
	begin = "# Beginning of a meshgw export."
	end   = "# End of the meshgw export."
)

var errCutOff = errors.New(`the export is cut off, because its last line "` + end + `" is missing. ` +
	`Use a whole export. If you have shortened the file on purpose, delete this line`)

// MarkExport returns doc between the marks. doc must end with a line break.
func MarkExport(doc []byte) []byte { return slices.Concat([]byte(begin+"\n"), doc, []byte(end+"\n")) }

// CheckExportMarks returns an error if an export begins in text and does not end. line is the number of the line that begins it.
func CheckExportMarks(text []byte) (line int, err error) {
	if !bytes.Contains(text, []byte(begin)) {
		return 0, nil
	}
	number := 0
	for content := range bytes.Lines(text) {
		number++
		switch string(bytes.TrimSpace(content)) {
		case begin:
			if content[0] == '#' { // an indented mark may be part of a value
				line = number
			}
		case end:
			line = 0
		}
	}
	if line > 0 {
		return line, errCutOff
	}
	return 0, nil
}
