package compare

import (
	"encoding/csv"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Figure is the median of one metric of one system. It is one line of a figures file.
type Figure struct {
	Part, Scenario, Metric string
	System                 System
	Median                 float64
	// Ratio is the median ratio of the layout's first system to this one, or 0 if there is none.
	Ratio float64
}

const figuresHeader = "part,scenario,metric,system,median,ratio"

// WriteFigures writes a figures file in CSV format.
func WriteFigures(w io.Writer, figures []Figure) error {
	records := [][]string{strings.Split(figuresHeader, ",")}
	for _, f := range figures {
		records = append(records, []string{f.Part, f.Scenario, f.Metric, string(f.System), fmt.Sprintf("%.4g", f.Median), fmt.Sprintf("%.3g", f.Ratio)})
	}
	return csv.NewWriter(w).WriteAll(records)
}

// ReadFigures reads a figures file.
func ReadFigures(r io.Reader) (figures []Figure, err error) {
	records, err := csv.NewReader(r).ReadAll()
	if err != nil {
		return nil, err
	}
	if len(records) == 0 || strings.Join(records[0], ",") != figuresHeader {
		return nil, fmt.Errorf("the first line must be %q", figuresHeader)
	}
	for i, r := range records[1:] {
		f := Figure{Part: r[0], Scenario: r[1], Metric: r[2], System: System(r[3])}
		if f.Median, err = strconv.ParseFloat(r[4], 64); err == nil {
			f.Ratio, err = strconv.ParseFloat(r[5], 64)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+2, err)
		}
		figures = append(figures, f)
	}
	return figures, nil
}

// Figures returns the medians of the rows.
func Figures(part string, rows []Row) (figures []Figure) {
	for _, r := range rows {
		for _, system := range slices.Sorted(maps.Keys(r.medians)) {
			figures = append(figures, Figure{part, r.Scenario, r.Metric, system, r.medians[system], r.ratios[system]})
		}
	}
	return figures
}
