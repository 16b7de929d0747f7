package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/moldau/moldau/sim/internal/setup"
)

// pairs counts the generated runs in which two features took effect. A pair is in the generator's order.
type pairs struct {
	features []string
	runs     map[[2]string]int
}

func (p *pairs) add(s *setup.Summary) {
	if len(s.Offered) == 0 {
		return
	}
	if p.runs == nil {
		p.features, p.runs = s.Offered, map[[2]string]int{}
	}
	for _, pair := range pairsOf(s.Features) {
		p.runs[pair]++
	}
}

func pairsOf(features []string) (list [][2]string) {
	for i, first := range features {
		for _, second := range features[i+1:] {
			list = append(list, [2]string{first, second})
		}
	}
	return list
}

// report lists the pairs that no run combined. It prints nothing without generated runs.
func (p *pairs) report(out io.Writer) {
	all := pairsOf(p.features)
	if len(all) == 0 {
		return
	}
	missed, combined := map[string][]string{}, len(all)
	for _, pair := range all {
		if p.runs[pair] == 0 {
			missed[pair[0]] = append(missed[pair[0]], pair[1])
			combined--
		}
	}
	fmt.Fprintf(out, "pairs of features: %d of %d combined\n", combined, len(all))
	for _, first := range p.features {
		if others := missed[first]; len(others) > 0 {
			fmt.Fprintf(out, "  not combined: %s with %s\n", first, strings.Join(others, ", "))
		}
	}
}
