// Package manual finds, searches and prints the pages of the manual that the binary embeds.
//
// A topic is the name of a page: the base name of its file, with the prefix "reference/" for a reference
// page. The package does no work before its first use, and caches nothing.
package manual

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/moldau/moldau/docs"
	"github.com/moldau/moldau/internal/manual/topic"
)

// Page is a page of the manual.
type Page struct {
	Topic    string
	File     string // relative to the directory docs
	Sections []Section
}

// Section is a heading with the text before the next heading. The first section has the title of its page.
type Section struct {
	Level   int
	Heading string
	Anchor  string // as on GitHub
	Text    string // Markdown, including the heading
}

// Title returns the first heading.
func (p Page) Title() string { return p.Sections[0].Heading }

// files returns the names of all files.
func files() []string {
	top, _ := fs.Glob(docs.Pages(), "*.md") // the patterns are valid
	nested, _ := fs.Glob(docs.Pages(), "*/*.md")
	return append(top, nested...)
}

// Pages returns all pages.
func Pages() (pages []Page) {
	for _, file := range files() {
		pages = append(pages, read(file))
	}
	return pages
}

// Find returns the page of a topic. It also accepts a reference page without its prefix, and the path of
// a page, which some messages and alerts name.
func Find(name string) (Page, bool) {
	name = topic.Of(strings.TrimPrefix(name, "docs/"))
	all := files()
	for _, candidate := range []string{name, "reference/" + name} {
		if i := slices.IndexFunc(all, func(file string) bool { return topic.Of(file) == candidate }); i >= 0 {
			return read(all[i]), true
		}
	}
	return Page{}, false
}

func read(file string) Page {
	text, _ := fs.ReadFile(docs.Pages(), file) // the file is embedded
	p := Page{Topic: topic.Of(file), File: file}
	seen := map[string]int{}
	var starts []int
	eachLine(string(text), func(at int, line string, isCode bool) {
		marks, heading, _ := strings.Cut(line, " ")
		if isCode || marks == "" || strings.Trim(marks, "#") != "" {
			return
		}
		heading = linkPattern().ReplaceAllString(strings.TrimSpace(heading), "$1")
		anchor := strings.Map(anchorRune, heading)
		seen[anchor]++
		if seen[anchor] > 1 {
			anchor = fmt.Sprint(anchor, "-", seen[anchor]-1)
		}
		starts = append(starts, at)
		p.Sections = append(p.Sections, Section{Level: len(marks), Heading: strings.ReplaceAll(heading, "`", ""), Anchor: anchor})
	})
	starts = append(starts, len(text))
	for i := range p.Sections {
		p.Sections[i].Text = string(text[starts[i]:starts[i+1]])
	}
	return p
}

func anchorRune(r rune) rune {
	switch {
	case r == ' ':
		return '-'
	case unicode.IsLetter(r), unicode.IsNumber(r), r == '-', r == '_':
		return unicode.ToLower(r)
	}
	return -1
}

// eachLine calls f with the position of each line, and with whether it belongs to a fenced code block.
func eachLine(text string, f func(at int, line string, isCode bool)) {
	at, inCode := 0, false
	for line := range strings.Lines(text) {
		isFence := strings.HasPrefix(strings.TrimSpace(line), "```")
		f(at, line, inCode || isFence)
		at, inCode = at+len(line), inCode != isFence
	}
}

// Markdown returns the section with an anchor and its subsections, or "". The empty anchor selects the page.
func (p Page) Markdown(anchor string) string {
	first := slices.IndexFunc(p.Sections, func(s Section) bool { return anchor == "" || s.Anchor == anchor })
	var text strings.Builder
	for i := first; first >= 0 && i < len(p.Sections) && (i == first || anchor == "" || p.Sections[i].Level > p.Sections[first].Level); i++ {
		text.WriteString(p.Sections[i].Text)
	}
	return text.String()
}

var linkPattern = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`!?\[([^\[\]]*)\]\(([^()\s]+)\)`) })

// Target is a position in the manual.
type Target struct {
	Topic   string `json:"topic"`
	Section string `json:"section,omitempty"` // an anchor
}

// Links returns the targets of the page's links by their Markdown form. It omits links that leave the manual.
func (p Page) Links() map[string]Target {
	links, all := map[string]Target{}, files()
	for _, match := range linkPattern().FindAllStringSubmatch(p.Markdown(""), -1) {
		relative, anchor, _ := strings.Cut(match[2], "#")
		file := path.Join(path.Dir(p.File), relative)
		if relative == "" {
			file = p.File
		}
		if slices.Contains(all, file) {
			links[match[2]] = Target{topic.Of(file), anchor}
		}
	}
	return links
}

// Text is like Markdown, for a terminal. Its links become commands.
func (p Page) Text(anchor string) string {
	var text strings.Builder
	links := p.Links()
	eachLine(p.Markdown(anchor), func(_ int, line string, isCode bool) {
		if !isCode {
			line = linkPattern().ReplaceAllStringFunc(line, func(link string) string {
				match := linkPattern().FindStringSubmatch(link)
				if to, inManual := links[match[2]]; inManual {
					return match[1] + " (" + topic.Command(to.Topic, to.Section) + ")"
				}
				if strings.Contains(match[2], "://") {
					return match[1] + " (" + match[2] + ")"
				}
				return match[1]
			})
		}
		text.WriteString(line)
	})
	return text.String()
}
