package manual

import (
	"cmp"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/manual/topic"
)

const (
	wordsMax        = 10
	hitsMax         = 20
	excerptRunesMax = 200
)

// Hit is a section that matches a search.
type Hit struct {
	Target
	Title   string `json:"title"`
	Heading string `json:"heading"`
	Excerpt string `json:"excerpt"`
	score   int
}

// Search returns the best sections that contain all words of a query, in any case. The title of a page
// counts as part of each section.
func Search(query string) []Hit {
	hits, words := []Hit{}, strings.Fields(strings.ToLower(query))
	if len(words) == 0 {
		return hits
	}
	words = words[:min(len(words), wordsMax)]
	for _, p := range Pages() {
		for _, s := range p.Sections {
			if score := scoreOf(p, s, words); score > 0 && p.Topic != topic.Index {
				hits = append(hits, Hit{Target{p.Topic, s.Anchor}, p.Title(), s.Heading, s.Text, score})
			}
		}
	}
	slices.SortStableFunc(hits, func(a, b Hit) int { return cmp.Compare(b.score, a.score) })
	hits = hits[:min(len(hits), hitsMax)]
	for i := range hits {
		hits[i].Excerpt = excerpt(hits[i].Excerpt, words)
	}
	return hits
}

// scoreOf returns 0 if a word is missing. Headings weigh most, and guides precede the reference.
func scoreOf(p Page, s Section, words []string) (score int) {
	const headingWeight, titleWeight, occurrencesMax, guideWeight = 12, 5, 4, 3
	text := strings.ToLower(s.Text)
	for _, word := range words {
		n := min(strings.Count(text, word), occurrencesMax)
		if strings.Contains(strings.ToLower(p.Title()), word) {
			n += titleWeight
		}
		if n == 0 {
			return 0
		}
		if strings.Contains(strings.ToLower(s.Heading), word) {
			n += headingWeight
		}
		score += n
	}
	if strings.HasPrefix(p.File, "how-to/") {
		score += guideWeight
	}
	return score
}

// excerpt returns the line below the heading that has the most words, as plain text.
func excerpt(section string, words []string) string {
	best, most := "", -1
	eachLine(section, func(at int, line string, _ bool) {
		line = strings.Trim(line, "|- \n")
		if at == 0 || line == "" || strings.HasPrefix(line, "```") {
			return
		}
		lower := strings.ToLower(line)
		found := len(slices.DeleteFunc(slices.Clone(words), func(word string) bool { return !strings.Contains(lower, word) }))
		if found > most {
			best, most = line, found
		}
	})
	plain := []rune(strings.NewReplacer("`", "", "**", "", " | ", " · ").Replace(linkPattern().ReplaceAllString(best, "$1")))
	if len(plain) > excerptRunesMax {
		return string(plain[:excerptRunesMax]) + "…"
	}
	return string(plain)
}
