package manual

import (
	"strings"
	"testing"
)

func TestPagesAndLinks(t *testing.T) {
	const bytesMax = 2 << 20 // every binary contains the pages
	pages, size := map[string]Page{}, 0
	for _, p := range Pages() {
		if _, taken := pages[p.Topic]; taken || len(p.Sections) == 0 || p.Sections[0].Level != 1 {
			t.Fatalf("%s needs a title and a name of its own", p.File)
		}
		pages[p.Topic] = p
		size += len(p.Markdown(""))
	}
	if size > bytesMax {
		t.Errorf("the pages have %d bytes, but the limit is %d", size, bytesMax)
	}
	for _, p := range pages {
		for link, to := range p.Links() {
			if pages[to.Topic].Markdown(to.Section) == "" {
				t.Errorf("%s: the link %s leads to no section", p.File, link)
			}
		}
	}
}

func TestText(t *testing.T) {
	for _, name := range []string{"manage-topics", "docs/how-to/manage-topics.md"} {
		p, _ := Find(name)
		text := p.Text("list-and-describe-topics")
		if !strings.Contains(text, "Concepts (moldau help concepts replication)") || !strings.Contains(text, "### Internal topics") || strings.Contains(text, "## Count") {
			t.Errorf("%s: got\n%s", name, text)
		}
	}
	if p, _ := Find("metrics"); p.Topic != "reference/metrics" {
		t.Errorf("metrics is the topic %q", p.Topic)
	}
	if _, found := Find("../go.mod"); found {
		t.Error("found a file outside the manual")
	}
}

func TestSearch(t *testing.T) {
	hits := Search("PURGE topic")
	if len(hits) == 0 || hits[0].Target != (Target{"configure-retention-and-compaction", "purge-a-topic"}) || hits[0].Excerpt == "" {
		t.Errorf("got %+v", hits)
	}
	if hits := append(Search(" "), Search("purge zzzz")...); len(hits) > 0 {
		t.Errorf("got %+v", hits)
	}
}
