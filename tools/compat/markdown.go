package main

import (
	"os"
	"regexp"
	"strings"
)

// tableRows returns the cells of all table rows of a page.
func tableRows(page string) (rows [][]string, err error) {
	text, err := os.ReadFile(page)
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, "|"); ok {
			cells := strings.Split(rest, "|")
			for i := range cells {
				cells[i] = strings.TrimSpace(cells[i])
			}
			rows = append(rows, cells)
		}
	}
	return rows, err
}

var codeSpan = regexp.MustCompile("`([^`\n]+)`")

// codeSpans returns the texts between backquotes.
func codeSpans(text string) (spans []string) {
	for _, match := range codeSpan.FindAllStringSubmatch(text, -1) {
		spans = append(spans, match[1])
	}
	return spans
}

// sections returns the text below each heading of one level, such as "##", by heading.
func sections(page, level string) (map[string]string, error) {
	text, err := os.ReadFile(page)
	byHeading := map[string]string{}
	for _, section := range strings.Split("\n"+string(text), "\n"+level+" ")[1:] {
		heading, body, _ := strings.Cut(section, "\n")
		byHeading[heading] = body
	}
	return byHeading, err
}
