package main

import (
	"path/filepath"
	"slices"
)

// withoutAnnounced removes the changes whose name appears between backquotes in the changelog's
// section for the next version. That is the section that the release's changelog does not have.
func withoutAnnounced(changes []change, released, current string) ([]change, error) {
	before, err := sections(filepath.Join(released, "CHANGELOG.md"), "##")
	if err != nil {
		return nil, err
	}
	after, err := sections(filepath.Join(current, "CHANGELOG.md"), "##")
	if err != nil {
		return nil, err
	}
	var names []string
	for version, text := range after {
		if _, isReleased := before[version]; !isReleased {
			names = append(names, codeSpans(text)...)
		}
	}
	return slices.DeleteFunc(changes, func(c change) bool { return slices.Contains(names, c.name) }), nil
}
