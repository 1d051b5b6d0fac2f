package docpage

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

// A Page is a Markdown file, split into its code blocks and the prose around them.
type Page struct {
	Path     string
	Headings []string
	Prose    []Line
	Blocks   []Block
}

// A Line is a line of prose. The first line of a file has Number 1.
type Line struct {
	Number int
	Text   string
}

// A Block is a fenced code block.
type Block struct {
	Line     int    // of the opening fence
	Section  string // the closest heading above the block
	Language string
	Text     string
}

var (
	heading = regexp.MustCompile(`^#{1,6} +(.*)`)
	fence   = regexp.MustCompile("^( *)```(.*)")
)

// Read reads the Markdown file at path. It knows only the syntax that the docs use:
// headings that begin with #, and code between fences of three backticks.
func Read(path string) (Page, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return Page{}, err
	}
	page := Page{Path: path}
	var open *Block
	var section, indent string
	for i, line := range strings.Split(string(data), "\n") {
		switch mark := fence.FindStringSubmatch(line); {
		case mark != nil && open == nil:
			open = &Block{Line: i + 1, Section: section, Language: mark[2]}
			indent = mark[1]
		case mark != nil:
			page.Blocks = append(page.Blocks, *open)
			open = nil
		case open != nil:
			open.Text += strings.TrimPrefix(line, indent) + "\n"
		default:
			page.Prose = append(page.Prose, Line{Number: i + 1, Text: line})
			if title := heading.FindStringSubmatch(line); title != nil {
				section = title[1]
				page.Headings = append(page.Headings, section)
			}
		}
	}
	if open != nil {
		return Page{}, fmt.Errorf("%s:%d: the code block is not closed", path, open.Line)
	}
	return page, nil
}
