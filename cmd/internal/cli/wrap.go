package cli

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/sys/unix"
)

const (
	defaultWidth = 80 // without a terminal
	minWidth     = 40 // the names of flags need this much
	minTextWidth = 30 // a narrower second column is hard to read
)

// terminalWidth returns the number of columns that help may use. Standard error counts too, because it is still the
// terminal when the help is piped into a pager.
func terminalWidth() int {
	if columns, err := strconv.Atoi(os.Getenv("COLUMNS")); err == nil && columns > 0 {
		return max(columns, minWidth)
	}
	for _, fd := range []int{unix.Stdout, unix.Stderr} {
		if size, err := unix.IoctlGetWinsize(fd, unix.TIOCGWINSZ); err == nil && size.Col > 0 {
			return max(int(size.Col), minWidth)
		}
	}
	return defaultWidth
}

// A page collects text whose lines fit into width columns. Only a word that is wider than a line can exceed them.
type page struct {
	strings.Builder
	width int
}

// A row is a line of a table with two columns, such as a flag with its description.
type row struct{ name, text string }

func columns(text string) int { return utf8.RuneCountInString(text) }

func (p *page) line(text string) { p.WriteString(strings.TrimRight(text, " ") + "\n") }

// fill writes words in as few lines as possible. The first line begins with first, and the others with indent. All
// lines but the last end with continued.
func (p *page) fill(first, indent, continued string, words []string) {
	line := first
	for i, word := range words {
		needed := columns(line) + 1 + columns(word)
		if i < len(words)-1 {
			needed += len(continued)
		}
		switch {
		case i == 0:
			line += word
		case needed <= p.width:
			line += " " + word
		default:
			p.line(line + continued)
			excess := max(0, columns(indent+word)-p.width) // a long word, such as a URL, moves to the left
			line = strings.TrimPrefix(indent, strings.Repeat(" ", excess)) + word
		}
	}
	p.line(line)
}

// table writes rows with aligned texts. A name that would leave too little room for the texts gets its own line.
func (p *page) table(rows []row) {
	const (
		gap       = 2
		minColumn = 10 // to the right of where the names of flags begin
	)
	maxColumn := min(p.width-minTextWidth, p.width*2/5)
	column := 0
	for _, r := range rows {
		if needed := columns(r.name) + gap; needed <= maxColumn {
			column = max(column, needed)
		} else {
			column = max(column, minColumn)
		}
	}
	indent := strings.Repeat(" ", column)
	for _, r := range rows {
		first := indent
		if columns(r.name)+gap <= column {
			first = r.name + indent[columns(r.name):]
		} else {
			p.line(r.name)
		}
		p.fill(first, indent, "", strings.Fields(r.text))
	}
}

var (
	// tableRow matches an indented name and its text, with at least two spaces between them.
	tableRow = regexp.MustCompile(`^( +\S+)  +(\S.*)$`)

	// shellWord matches a word of a command line, in which spaces can be quoted.
	shellWord = regexp.MustCompile(`(?:'[^']*'|"(?:\\.|[^"\\])*"|\S)+`)
)

// prose writes the description of a command. Its indented paragraphs are tables or command lines.
func (p *page) prose(text string) {
	text = strings.ReplaceAll(strings.TrimSpace(text), "\t", "  ")
	for i, paragraph := range strings.Split(text, "\n\n") {
		if i > 0 {
			p.line("")
		}
		lines := strings.Split(paragraph, "\n")
		if !slices.ContainsFunc(lines, func(line string) bool { return columns(line) > p.width }) {
			p.line(paragraph)
			continue
		}
		end := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, " ") })
		if end < 0 {
			end = len(lines)
		}
		if end > 0 {
			p.fill("", "", "", strings.Fields(strings.Join(lines[:end], " ")))
		}
		p.indented(lines[end:])
	}
}

func (p *page) indented(lines []string) {
	var rows []row
	for _, line := range lines {
		switch cells := tableRow.FindStringSubmatch(line); {
		case cells != nil:
			rows = append(rows, row{cells[1], cells[2]})
		case len(rows) > 0:
			rows[len(rows)-1].text += " " + line
		default:
			p.command(line)
		}
	}
	p.table(rows)
}

// command writes a command line, so that a shell reads the same words if it takes several lines.
func (p *page) command(line string) {
	if columns(line) <= p.width {
		p.line(line)
		return
	}
	indent := line[:len(line)-len(strings.TrimLeft(line, " "))]
	words := shellWord.FindAllString(line, -1)
	if i := slices.Index(words, "#"); i >= 0 {
		p.fill(indent+"# ", indent+"# ", "", words[i+1:])
		words = words[:i]
	}
	const continued = ` \`
	more := indent + "  "
	var parts []string
	for i, word := range words {
		isValue := i > 0 && strings.HasPrefix(words[i-1], "-") && !strings.HasPrefix(word, "-")
		if word == `\` || (isValue && columns(more+parts[len(parts)-1]+" "+word+continued) <= p.width) {
			parts[len(parts)-1] += " " + word
		} else {
			parts = append(parts, word)
		}
	}
	if len(parts) > 0 {
		p.fill(indent, more, continued, parts)
	}
}
