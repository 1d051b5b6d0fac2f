package tenantfile

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/text/textfile"
)

// table is a CSV file without its title and its empty rows.
type table struct {
	header row
	rows   []row
}

type row struct {
	line  int // from 1
	cells []string
}

// maxTitleLines is the number of lines in which the header is searched.
const maxTitleLines = 50

// readTable finds the header and the separator, and splits the rows into cells.
func readTable(text string, chosen map[string]string) (*table, error) {
	start, separator := findHeader(text, chosen)
	if separator == 0 {
		return nil, errors.New("expected JSON, or CSV with a header such as tenant,plan,key. " +
			"For other headers, use --column tenant=HEADER")
	}
	// Blank lines replace the title, so that the reader counts lines as the file does.
	text = strings.Repeat("\n", strings.Count(text[:start], "\n")) + text[start:]
	rows, err := readRows(text, separator, false)
	if errors.Is(err, csv.ErrBareQuote) { // some databases do not quote a cell that contains quotes
		rows, err = readRows(text, separator, true)
	}
	if wrong, ok := errors.AsType[*csv.ParseError](err); ok {
		return nil, fmt.Errorf(
			`row %d: a quote is not closed: write a quote within a quoted cell as ""`,
			wrong.StartLine,
		)
	}
	if err != nil {
		return nil, err
	}
	t := &table{header: rows[0]}
	t.rows = slices.DeleteFunc(rows[1:], t.hasNoData)
	for _, r := range t.rows {
		if r.hasOneCell() && printedTable.MatchString(r.cells[0]) {
			return nil, fmt.Errorf("row %d: expected CSV, got a table as a database client or a chat prints it: "+
				"export the data as CSV, for example with psql --csv", r.line)
		}
	}
	return t, nil
}

// width returns the most cells that a row may have. Some programs end every row with a separator. If only some rows are
// longer than the header, a separator without quotes has shifted their cells.
func (t *table) width() int {
	shortest := slices.MinFunc(t.rows, func(a, b row) int { return len(a.cells) - len(b.cells) })
	return max(len(t.header.cells), len(shortest.cells))
}

// findHeader returns the offset of the line that names the most fields, and its separator. The separator is zero if no
// line names a field.
func findHeader(text string, chosen map[string]string) (start int, separator rune) {
	most, offset, number := 0, 0, 0
	for line := range strings.Lines(text) {
		for _, candidate := range ",;\t|" {
			rows, err := readRows(line, candidate, true)
			if err != nil || len(rows) == 0 {
				continue
			}
			if count := countFields(rows[0].cells, chosen); count > most {
				most = count
				start = offset
				separator = candidate
			}
		}
		offset += len(line)
		number++
		if number == maxTitleLines {
			break
		}
	}
	return start, separator
}

func readRows(text string, separator rune, allowsBareQuotes bool) (rows []row, err error) {
	reader := csv.NewReader(strings.NewReader(text))
	reader.Comma = separator
	reader.FieldsPerRecord = -1
	reader.LazyQuotes = allowsBareQuotes
	reader.TrimLeadingSpace = separator != '\t' // it would drop empty cells between tabs
	for {
		cells, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return rows, nil
		}
		if err != nil {
			return nil, err
		}
		line, _ := reader.FieldPos(0)
		for i, cell := range cells {
			if allowsBareQuotes && strings.Contains(cell, "\n") { // an open quote has swallowed the next rows
				return nil, &csv.ParseError{StartLine: line, Err: csv.ErrQuote}
			}
			cells[i] = cleanCell(cell)
		}
		rows = append(rows, row{line, cells})
	}
}

// cleanCell removes white space, and the formula ="..." that makes a spreadsheet keep a number as text.
func cleanCell(cell string) string {
	cell = textfile.Trim(cell)
	if inner, isFormula := strings.CutPrefix(cell, `="`); isFormula {
		return strings.TrimSuffix(inner, `"`)
	}
	return cell
}

// printedTable matches a rule, a code fence, and the count of rows that a database client prints.
var printedTable = regexp.MustCompile(`^([-+=\x60]*|\(\d+ rows?( affected)?\))$`)

// hasOneCell reports whether all cells after the first are empty, or are parts of a rule.
func (in row) hasOneCell() bool {
	return !slices.ContainsFunc(in.cells[1:], func(cell string) bool { return strings.Trim(cell, "-") != "" })
}

// hasNoData reports whether a row is empty, is a comment, or repeats the header, as in joined files.
func (t *table) hasNoData(r row) bool {
	isEmpty := !slices.ContainsFunc(r.cells, func(cell string) bool { return cell != "" })
	return isEmpty || (r.hasOneCell() && strings.HasPrefix(r.cells[0], "#")) || slices.Equal(r.cells, t.header.cells)
}
