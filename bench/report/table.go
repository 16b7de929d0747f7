package main

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/bench/compare"
)

// table is a generated table. Its page has the lines "<!-- table NAME -->" and "<!-- end -->" around it.
type table struct {
	page, name string
	rows       []row
	columns    []column
}

// row is a load.
type row struct{ title, part, scenario string }

// column compares one metric with a peer. driver is the suffix of the scenario's name.
type column struct {
	title, driver, metric string
	peer                  compare.System
}

// holds reports whether a figure belongs in the column's cell of a row.
func (c column) holds(r row, f compare.Figure) bool {
	compared := f.System == c.peer || f.System == compare.MoldauDefault
	return compared && f.Part == r.part && f.Scenario == r.scenario+c.driver && c.measures(f)
}

// measures reports whether a figure has the column's metric. A load with a rate counts in records, not in bytes.
func (c column) measures(f compare.Figure) bool {
	inRecords := map[string]string{compare.CPU: compare.CPUPerRecord, compare.Throughput: compare.Capacity}
	return f.Metric == c.metric || f.Metric == inRecords[c.metric]
}

func (t table) shows(f compare.Figure) bool {
	return slices.ContainsFunc(t.rows, func(r row) bool {
		return slices.ContainsFunc(t.columns, func(c column) bool { return c.holds(r, f) })
	})
}

// cell holds two medians and their ratio. A value that is unknown is 0.
type cell struct{ ours, theirs, ratio float64 }

func (all figures) cell(r row, c column) (out cell) {
	for _, f := range all {
		switch {
		case !c.holds(r, f):
		case f.System == c.peer:
			out.theirs, out.ratio = f.Median, f.Ratio
		case c.peer == compare.Kafka: // Moldau's figure appears only once
			out.ours = f.Median
		}
	}
	return out
}

func (c cell) String() string {
	switch {
	case c == cell{}:
		return ""
	case c.ratio == 0:
		return number(c.ours) + number(c.theirs)
	case c.theirs == 0:
		return fmt.Sprintf("**%.2f**", c.ratio)
	case c.ours == 0:
		return fmt.Sprintf("**%.2f** (%s)", c.ratio, number(c.theirs))
	}
	return fmt.Sprintf("**%.2f** (%s : %s)", c.ratio, number(c.ours), number(c.theirs))
}

// number formats a value with at least two significant digits. 0 is empty.
func number(v float64) string {
	switch {
	case v == 0:
		return ""
	case v < 1:
		return fmt.Sprintf("%.2f", v)
	case v < 20:
		return fmt.Sprintf("%.1f", v)
	}
	return fmt.Sprintf("%.0f", v)
}

// measured returns the table without the rows and columns that have no figures.
func (t table) measured(all figures) table {
	t.rows = slices.DeleteFunc(slices.Clone(t.rows), func(r row) bool {
		return !slices.ContainsFunc(t.columns, func(c column) bool { return all.cell(r, c) != cell{} })
	})
	t.columns = slices.DeleteFunc(slices.Clone(t.columns), func(c column) bool {
		return !slices.ContainsFunc(t.rows, func(r row) bool { return all.cell(r, c) != cell{} })
	})
	return t
}

func (t table) markdown(all figures) string {
	if len(t.rows) == 0 {
		return "No figures are recorded.\n"
	}
	var b strings.Builder
	b.WriteString("| Load |")
	for _, c := range t.columns {
		fmt.Fprintf(&b, " %s |", c.title)
	}
	fmt.Fprintf(&b, "\n|---|%s\n", strings.Repeat("---|", len(t.columns)))
	for _, r := range t.rows {
		fmt.Fprintf(&b, "| %s |", r.title)
		for _, c := range t.columns {
			fmt.Fprintf(&b, " %s |", all.cell(r, c))
		}
		b.WriteString("\n")
	}
	return b.String()
}

// insert returns the page with the current table.
func (t table) insert(page []byte, all figures) ([]byte, error) {
	begin, end := fmt.Sprintf("<!-- table %s -->\n", t.name), "<!-- end -->\n"
	before, rest, _ := bytes.Cut(page, []byte(begin))
	_, after, found := bytes.Cut(rest, []byte(end))
	if !found {
		return nil, fmt.Errorf("%s lacks the lines %q and %q", t.page, begin, end)
	}
	return fmt.Appendf(nil, "%s%s\n%s\n%s%s", before, begin, t.measured(all).markdown(all), end, after), nil
}
