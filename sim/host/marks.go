package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/moldau/moldau/sim/internal/bounds"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/inventory"
)

// reportMarks lists the marks in the source below root that no run hit.
func (t *tally) reportMarks(out io.Writer, root string) {
	source, err := inventory.Read(root)
	if err != nil {
		fmt.Fprintln(out, err)
		return
	}
	missed := slices.DeleteFunc(slices.Clone(source.Marks), func(m inventory.Site) bool { return t.marks[harness.StatePrefix+m.Name] > 0 })
	slices.SortFunc(missed, func(a, b inventory.Site) int { return strings.Compare(a.Name, b.Name) })
	fmt.Fprintf(out, "rare states: %d of %d reached\n", len(source.Marks)-len(missed), len(source.Marks))
	for _, m := range missed {
		fmt.Fprintf(out, "  not reached: %s (%s)\n", m.Name, m.At)
	}
}

// checkBounds returns an error if the option names a bound that is not in the source below root.
func checkBounds(option bounds.Option, root string) error {
	if len(option.Names()) == 0 {
		return nil
	}
	source, err := inventory.Read(root)
	if err != nil {
		return err
	}
	var valid []string
	for _, b := range source.Bounds {
		valid = append(valid, b.Name)
	}
	slices.Sort(valid)
	for _, name := range option.Names() {
		if !slices.Contains(valid, name) {
			return fmt.Errorf("unknown bound %q; valid bounds are %s", name, strings.Join(slices.Compact(valid), ", "))
		}
	}
	return nil
}
