package compare

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/bench/load"
	"github.com/moldau/moldau/bench/stats"
	"github.com/moldau/moldau/bench/table"
)

// RoundsMin is the minimum number of rounds for a result.
const RoundsMin = 3

// Row summarizes one metric of one scenario.
type Row struct {
	Scenario, Metric string
	// Values holds the formatted median for each system: a number, "-" if the system did not run,
	// or table.TooBusy.
	Values map[System]string
	Ratio  string // median (min to max) of the layout's first system to its second
	Wanted string
	// Others is the median background CPU usage in percent for each system, in table order.
	Others string
	Met    string // "yes", "no", or empty if unknown

	// medians holds the values as numbers, and ratios the median ratio of the layout's first system to
	// each other one. Both lack the systems that have too few valid rounds.
	medians, ratios map[System]float64
}

// Summary computes the rows of one scenario from its runs. rounds is the planned number of rounds.
// With fewer than RoundsMin, the rows have numbers but no verdicts.
func (l Layout) Summary(s load.Scenario, runs []Run, rounds int) []Row {
	needed := min(RoundsMin, rounds)
	var rows []Row
	var busy []string
	for _, system := range l.systems() {
		busy = append(busy, others(runs, system, rounds))
	}
	for _, m := range metrics(s) {
		row := Row{Scenario: s.Name, Metric: m.name, Values: map[System]string{}, Wanted: m.want.String(), Others: strings.Join(busy, " / ")}
		row.medians, row.ratios = map[System]float64{}, map[System]float64{}
		series := map[System][]float64{}
		for _, system := range l.systems() {
			values, tooBusy := byRound(runs, system, m, rounds)
			series[system] = values
			row.Values[system] = "-"
			if present := stats.Present(values); len(present) >= needed {
				row.medians[system] = stats.Median(present)
				row.Values[system] = fmt.Sprintf(m.format, row.medians[system])
			} else if tooBusy {
				row.Values[system] = table.TooBusy
			}
		}
		ours := series[l.Ours]
		if m.sync {
			ours = series[MoldauSync]
		}
		row.Ratio = "-"
		for _, system := range l.systems()[1:] {
			ratios := stats.Ratios(ours, series[system])
			if len(ratios) < needed {
				continue
			}
			row.ratios[system] = stats.Median(ratios)
			if system == l.Theirs {
				row.Ratio = fmt.Sprintf("%.2f (%.2f to %.2f)", row.ratios[system], slices.Min(ratios), slices.Max(ratios))
			}
		}
		if rounds >= RoundsMin {
			row.Met = l.judge(row, m.want)
		}
		rows = append(rows, row)
	}
	return rows
}

// judge returns a row's verdict.
func (l Layout) judge(row Row, w want) string {
	value, known := row.ratios[l.Theirs]
	if w.absolute {
		value, known = row.medians[l.Ours]
	}
	switch {
	case !known || row.Wanted == "":
		return ""
	case w.met(value):
		return "yes"
	}
	return "no"
}

// byRound returns the metric of the last attempt of each round, or NaN if there is none or the host
// was too busy.
func byRound(runs []Run, system System, m metric, rounds int) (values []float64, tooBusy bool) {
	values = slices.Repeat([]float64{missing()}, rounds)
	for _, r := range runs {
		if r.System != system || r.Round >= rounds {
			continue
		}
		tooBusy = tooBusy || r.TooBusy
		values[r.Round] = missing()
		if !r.TooBusy {
			values[r.Round] = m.of(r)
		}
	}
	return values, tooBusy
}

func (w want) String() string {
	of := ""
	if w.absolute {
		of = "value "
	}
	switch {
	case w.atMost > 0:
		return fmt.Sprintf("%sat most %.2f", of, w.atMost)
	case w.atLeast > 0:
		return fmt.Sprintf("%sat least %.2f", of, w.atLeast)
	}
	return ""
}

// others returns the median background CPU share over a system's last attempts.
func others(runs []Run, system System, rounds int) string {
	shares := map[int]float64{}
	for _, r := range runs {
		if r.System == system && r.Round < rounds {
			shares[r.Round] = r.OthersShare
		}
	}
	if len(shares) == 0 {
		return "-"
	}
	return fmt.Sprintf("%.0f", 100*stats.Median(slices.Collect(maps.Values(shares))))
}

// Print writes rows as a table.
func (l Layout) Print(w io.Writer, rows []Row) error {
	t := table.New(w)
	fmt.Fprintf(t, "scenario\tfigure\t%s\t%s\tratio\ttarget\tmet\t", l.Ours.title(), l.Theirs.title())
	for _, system := range l.Also {
		fmt.Fprintf(t, "%s\tratio\t", system.title())
	}
	fmt.Fprintln(t, "background CPU, %")
	last := ""
	for _, r := range rows {
		name, busy := r.Scenario, r.Others
		if name == last {
			name, busy = "", ""
		}
		last = r.Scenario
		cells := []string{name, r.Metric, r.Values[l.Ours], r.Values[l.Theirs], r.Ratio, r.Wanted, r.Met}
		for _, system := range l.Also {
			ratio := "-"
			if value, known := r.ratios[system]; known {
				ratio = fmt.Sprintf("%.2f", value)
			}
			cells = append(cells, r.Values[system], ratio)
		}
		fmt.Fprintln(t, strings.Join(append(cells, busy), "\t"))
	}
	return t.Flush()
}
