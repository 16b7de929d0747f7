package main

import (
	"path/filepath"
	"regexp"
	"strings"
)

// compareReferences compares the broker's properties, metrics, log events and alerts. It reads them
// from the reference pages, which other tests keep equal to the code.
func compareReferences(released, current string) ([]change, error) {
	var changes []change
	for _, extract := range []func(root string) (set, error){
		propertiesOf, metricsOf, headingsOf("log-events.md", "log event"), headingsOf("alerts.md", "alert"),
	} {
		found, err := removed(released, current, extract)
		if err != nil {
			return nil, err
		}
		changes = append(changes, found...)
	}
	return changes, nil
}

var (
	propertyName = regexp.MustCompile(`^[a-z][a-z0-9_-]*(\.[a-z0-9_-]+)+$`)
	metricName   = regexp.MustCompile(`^(kafka|moldau)_[a-z0-9_]+$`)
	word         = regexp.MustCompile(`\w+`)
)

func referencePage(root, name string) string { return filepath.Join(root, "docs", "reference", name) }

// propertiesOf returns the names of the broker and topic properties.
func propertiesOf(root string) (set, error) {
	rows, err := tableRows(referencePage(root, "configuration.md"))
	items := set{}
	for _, row := range rows {
		if name := strings.Trim(row[0], "`"); propertyName.MatchString(name) {
			items["property "+name] = name
		}
	}
	return items, err
}

// metricsOf returns the broker's metrics with their types and labels.
func metricsOf(root string) (set, error) {
	rows, err := tableRows(referencePage(root, "metrics.md"))
	items := set{}
	for _, row := range rows {
		name := strings.Trim(row[0], "`")
		if len(row) < 3 || !metricName.MatchString(name) {
			continue
		}
		items["metric "+name+" of type "+row[1]] = name
		for _, label := range word.FindAllString(row[2], -1) {
			items["metric "+name+" with label "+label] = name
		}
	}
	return items, err
}

// headingsOf returns a function that reads a page with one third-level heading for each item.
func headingsOf(page, kind string) func(root string) (set, error) {
	return func(root string) (set, error) {
		byHeading, err := sections(referencePage(root, page), "###")
		items := set{}
		for name := range byHeading {
			items[kind+" "+name] = name
		}
		return items, err
	}
}
