package pgtest

import (
	"flag"
	"os"
	"strings"
	"testing"
)

var script = flag.String("script", "testdata/everyday.txt", "file with tables and queries to compare")

// TestScript compares the queries of a file, whose blocks are separated by empty lines. A block is a query,
// or "table NAME COLUMNS" followed by rows. Values are separated by |, and \N is NULL. A query that
// PostgreSQL rejects must fail, and any other must have the same result.
func TestScript(t *testing.T) {
	p := newPair(t)
	text, err := os.ReadFile(*script)
	must(t, err)
	var valid, same int
	for block := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
		if declaration, ok := strings.CutPrefix(block, "table "); ok {
			p.load(strings.Split(declaration, "\n"))
			continue
		}
		ours, ourErr := p.run(p.ours, block)
		theirs, theirErr := p.run(p.theirs, block)
		if theirErr == nil {
			valid++
		}
		how := rigor{ordered: strings.Contains(block, "-- ordered"), scales: true}
		switch text := difference(ours, theirs, how); {
		case (ourErr == nil) != (theirErr == nil):
			t.Errorf("%s\nour error: %v\nPostgreSQL's error: %v", block, ourErr, theirErr)
		case ourErr != nil:
		case text != "":
			t.Errorf("%s\n%s", block, text)
		default:
			same++
		}
	}
	t.Logf("%d of %d valid queries have the same result", same, valid)
}

func (p *pair) load(lines []string) {
	var rows [][]any
	for _, line := range lines[1:] {
		var row []any
		for text := range strings.SplitSeq(line, "|") {
			if text == `\N` {
				row = append(row, nil)
			} else {
				row = append(row, text)
			}
		}
		rows = append(rows, row)
	}
	name, columns, _ := strings.Cut(lines[0], " ")
	p.create(name, columns, rows)
}
