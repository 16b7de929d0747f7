package api

import (
	"net/http"

	"github.com/moldau/moldau/internal/manual"
)

// manualPage returns the page in the query parameter topic.
func manualPage(r *request) (any, error) {
	page, found := manual.Find(r.URL.Query().Get("topic"))
	if !found {
		return nil, httpError{http.StatusNotFound, "the manual has no such page"}
	}
	type section struct {
		Level    int    `json:"level"`
		Heading  string `json:"heading"`
		Anchor   string `json:"anchor"`
		Markdown string `json:"markdown"`
	}
	var sections []section
	for _, s := range page.Sections {
		sections = append(sections, section{s.Level, s.Heading, s.Anchor, s.Text})
	}
	return map[string]any{"topic": page.Topic, "sections": sections, "links": page.Links()}, nil
}

func searchManual(r *request) (any, error) {
	return map[string]any{"hits": manual.Search(r.URL.Query().Get("q"))}, nil
}
