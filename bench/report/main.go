// Command report writes the tables and the chart of the manual's benchmark pages from
// docs/benchmarks/figures.csv. Its arguments are figures files of a benchmark run. Their loads
// first replace the same loads in that file.
//
//	make bench-docs RESULTS="out/bench/20260102-150405-*.csv"
package main

//go:generate go run .

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/moldau/moldau/bench/compare"
	"github.com/moldau/moldau/bench/peer"
)

// The paths are relative to the repository.
const (
	figuresFile = "docs/benchmarks/figures.csv"
	chartFile   = "docs/images/benchmarks.svg"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "report:", err)
		os.Exit(1)
	}
}

func run(results []string) error {
	root, err := peer.Root()
	if err != nil {
		return err
	}
	all, err := read(filepath.Join(root, figuresFile))
	if err != nil {
		return err
	}
	for _, name := range results {
		newer, err := read(name)
		if err != nil {
			return err
		}
		all = all.merge(newer)
	}
	files, err := render(root, all)
	if err != nil {
		return err
	}
	for name, data := range files {
		if err := os.WriteFile(filepath.Join(root, name), data, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// figures holds the contents of a figures file.
type figures []compare.Figure

func read(name string) (figures, error) {
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	all, err := compare.ReadFigures(bytes.NewReader(data))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return all, nil
}

// merge replaces whole loads, so that a row never mixes two runs. It keeps only what a table shows.
func (all figures) merge(newer figures) figures {
	kept := slices.DeleteFunc(slices.Clone(all), func(old compare.Figure) bool {
		return slices.ContainsFunc(newer, func(f compare.Figure) bool { return f.Part == old.Part && f.Scenario == old.Scenario })
	})
	kept = slices.DeleteFunc(append(kept, newer...), func(f compare.Figure) bool {
		return !slices.ContainsFunc(tables(), func(t table) bool { return t.shows(f) })
	})
	slices.SortStableFunc(kept, func(a, b compare.Figure) int {
		return cmp.Or(cmp.Compare(a.Part, b.Part), cmp.Compare(a.Scenario, b.Scenario))
	})
	return kept
}

// render returns the contents of all generated files, by path.
func render(root string, all figures) (map[string][]byte, error) {
	var data bytes.Buffer
	if err := compare.WriteFigures(&data, all); err != nil {
		return nil, err
	}
	files := map[string][]byte{figuresFile: data.Bytes(), chartFile: chart(headline().measured(all), all)}
	for _, t := range tables() {
		page, err := files[t.page], error(nil)
		if page == nil {
			page, err = os.ReadFile(filepath.Join(root, t.page))
		}
		if err == nil {
			files[t.page], err = t.insert(page, all)
		}
		if err != nil {
			return nil, err
		}
	}
	return files, nil
}
