package lint_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// manualIndex is the page that must link to every other page of the manual.
const manualIndex = "docs/README.md"

var (
	fencedCode      = regexp.MustCompile("(?ms)^[ \t]*```.*?^[ \t]*```$")
	inlineCode      = regexp.MustCompile("`[^`\n]*`")
	markdownLink    = regexp.MustCompile(`\]\(([^()\s]+)\)`)
	markdownHeading = regexp.MustCompile(`(?m)^#+ +(.*?) *$`)
	notInAnchor     = regexp.MustCompile(`[^\pL\pN _-]`)
	// docsPath matches a path relative to the repository or to a file in it, but not a part of a URL.
	docsPath = regexp.MustCompile(`(?:^|[^\w/.-])(?:\.\./)*(docs/[\w/.-]+\.md)\b`)
)

// trackedText returns the contents of the tracked text files outside testdata directories, by path.
func trackedText(t *testing.T) map[string]string {
	t.Helper()
	list := exec.Command("git", "ls-files", "-z")
	list.Dir = root
	out, err := list.Output()
	if err != nil {
		t.Fatalf("git ls-files: %v", err)
	}
	files := map[string]string{}
	for name := range strings.SplitSeq(strings.TrimSuffix(string(out), "\x00"), "\x00") {
		if strings.Contains("/"+name, "/testdata/") {
			continue
		}
		data, err := os.ReadFile(filepath.Join(root, name))
		if errors.Is(err, fs.ErrNotExist) { // deleted, but not yet staged
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if bytes.IndexByte(data, 0) < 0 {
			files[name] = string(data)
		}
	}
	return files
}

// relativeLinks returns the relative links of a Markdown page. Their paths are relative to the repository.
func relativeLinks(t *testing.T, page, text string) (links []*url.URL) {
	t.Helper()
	text = inlineCode.ReplaceAllString(fencedCode.ReplaceAllString(text, ""), "")
	for _, match := range markdownLink.FindAllStringSubmatch(text, -1) {
		link, err := url.Parse(match[1])
		switch {
		case err != nil:
			t.Errorf("%s: %v", page, err)
			continue
		case link.IsAbs():
			continue
		case link.Path == "":
			link.Path = page
		default:
			link.Path = path.Join(path.Dir(page), link.Path)
		}
		links = append(links, link)
	}
	return links
}

// headingAnchors returns the anchors that GitHub generates for the headings of a Markdown page.
func headingAnchors(text string) (anchors []string) {
	seen := map[string]int{}
	for _, match := range markdownHeading.FindAllStringSubmatch(fencedCode.ReplaceAllString(text, ""), -1) {
		title := markdownLink.ReplaceAllString(match[1], "")
		anchor := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
		if seen[anchor]++; seen[anchor] > 1 {
			anchor = fmt.Sprint(anchor, "-", seen[anchor]-1)
		}
		anchors = append(anchors, anchor)
	}
	return anchors
}

func TestLinks(t *testing.T) {
	files := trackedText(t)
	exists := func(name string) bool {
		_, err := os.Stat(filepath.Join(root, name))
		return err == nil
	}

	t.Run("relative links resolve", func(t *testing.T) {
		for page, text := range files {
			if path.Ext(page) != ".md" {
				continue
			}
			for _, link := range relativeLinks(t, page, text) {
				switch {
				case !exists(link.Path):
					t.Errorf("%s links to %s, which does not exist", page, link.Path)
				case link.Fragment != "" && path.Ext(link.Path) == ".md" && !slices.Contains(headingAnchors(files[link.Path]), link.Fragment):
					t.Errorf("%s links to #%s, but %s has no such heading", page, link.Fragment, link.Path)
				}
			}
		}
	})

	t.Run("named pages exist", func(t *testing.T) {
		for name, text := range files {
			// The tests of tools/compat build their own repository.
			if name == "tools/compat/compat_test.go" || !strings.Contains(text, "docs/") {
				continue
			}
			for _, match := range docsPath.FindAllStringSubmatch(text, -1) {
				if !exists(match[1]) {
					t.Errorf("%s refers to %s, which does not exist", name, match[1])
				}
			}
		}
	})

	t.Run("the index lists every page", func(t *testing.T) {
		listed := map[string]bool{manualIndex: true}
		for _, link := range relativeLinks(t, manualIndex, files[manualIndex]) {
			listed[link.Path] = true
		}
		for page := range files {
			if strings.HasPrefix(page, "docs/") && !strings.HasPrefix(page, "docs/adr/") && path.Ext(page) == ".md" && !listed[page] {
				t.Errorf("%s does not link to %s", manualIndex, page)
			}
		}
	})
}
