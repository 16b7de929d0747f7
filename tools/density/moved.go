package main

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

var (
	// name matches a number, or a name with its qualifiers or its path, such as broker/api/access.go.
	name = regexp.MustCompile(`[\pL\d_./]+`)
	word = regexp.MustCompile(`[\pL\d_]+`)
)

// findOld returns the added lines that only move or rename a removed line. Such a pair has the same shape, and
// the added line keeps at least half of the words. Each removed line excuses one added line, so a copy is new.
func findOld(added map[position]string, removed []string) map[position]bool {
	byShape := map[string][]int{}
	for i, text := range removed {
		key := shape(text)
		byShape[key] = append(byShape[key], i)
	}
	type pair struct {
		added   position
		removed int
		kept    float64
	}
	var pairs []pair
	for at, text := range added {
		for _, i := range byShape[shape(text)] {
			if kept := keptShare(removed[i], text); kept >= 0.5 {
				pairs = append(pairs, pair{at, i, kept})
			}
		}
	}
	// The closest pairs come first, so that a new line cannot take the excuse of a similar old line.
	slices.SortStableFunc(pairs, func(a, b pair) int {
		return cmp.Or(
			cmp.Compare(b.kept, a.kept),
			cmp.Compare(a.added.file, b.added.file),
			cmp.Compare(a.added.line, b.added.line),
		)
	})
	old := map[position]bool{}
	used := map[int]bool{}
	for _, p := range pairs {
		if !old[p.added] && !used[p.removed] {
			old[p.added] = true
			used[p.removed] = true
		}
	}
	return old
}

// shape returns a line without its white space, and with a placeholder for each name.
func shape(line string) string {
	line = name.ReplaceAllStringFunc(line, func(found string) string {
		if unicode.IsDigit(rune(found[0])) {
			return found
		}
		return "_"
	})
	return strings.Join(strings.Fields(line), "")
}

// keptShare returns the share of the words of before that also occur in after.
func keptShare(before, after string) float64 {
	words := word.FindAllString(before, -1)
	if len(words) == 0 {
		return 1
	}
	remaining := word.FindAllString(after, -1)
	kept := 0
	for _, w := range words {
		if slices.Contains(remaining, w) {
			kept++
		}
	}
	return float64(kept) / float64(len(words))
}
