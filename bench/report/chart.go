package main

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/bench/compare"
)

// The chart's dimensions, in pixels.
const (
	labelsWidth = 140
	panelWidth  = 150
	barWidthMax = 100
	headHeight  = 92
	rowHeight   = 26
	barHeight   = 16
	margin      = 16
)

// The chart has its own background, because a page's theme can differ from the reader's preference.
const style = `<style>
text { font: 13px system-ui, sans-serif; fill: #1f2328 }
.title { font-weight: 600 } .note { fill: #59636e } .page { fill: #ffffff }
.better { fill: #0969da } .worse { fill: #bc4c00 } line { stroke: #59636e; stroke-dasharray: 3 3 }
@media (prefers-color-scheme: dark) {
text { fill: #f0f6fc } .note { fill: #9198a1 } .page { fill: #0d1117 }
.better { fill: #4493f8 } .worse { fill: #db6d28 } line { stroke: #9198a1 }
}
</style>
`

// chart draws the ratios of a table as an SVG image, with one panel of bars for each column.
func chart(t table, all figures) []byte {
	const title = "Moldau relative to Apache Kafka: three nodes with TLS, SCRAM and ACLs, and default settings"
	t.rows = slices.DeleteFunc(slices.Clone(t.rows), func(r row) bool {
		return !slices.ContainsFunc(t.columns, func(c column) bool { return all.cell(r, c).ratio > 0 })
	})
	var b bytes.Buffer
	width, height := labelsWidth+panelWidth*len(t.columns), headHeight+rowHeight*len(t.rows)+2*margin
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" role="img">`+"\n", width, height)
	fmt.Fprintf(&b, "<title>%s</title>\n%s", title, style)
	b.WriteString(`<rect class="page" width="100%" height="100%" rx="6"/>` + "\n")
	text(&b, "title", margin, 26, title)
	for i, r := range t.rows {
		text(&b, "", margin, headHeight+i*rowHeight+barHeight-3, r.title)
	}
	for i, c := range t.columns {
		panel(&b, labelsWidth+i*panelWidth, t.rows, c, all)
	}
	b.WriteString("</svg>\n")
	return b.Bytes()
}

// panel draws one column, starting at x.
func panel(b *bytes.Buffer, x int, rows []row, c column, all figures) {
	lower, title, hint := c.metric != compare.Throughput, c.title, "higher is better"
	if lower {
		hint = "lower is better"
		title, _, _ = strings.Cut(title, ",") // a ratio has no unit
	}
	text(b, "title", x, 58, title)
	text(b, "note", x, 76, hint)
	largest := 1.0
	for _, r := range rows {
		largest = max(largest, all.cell(r, c).ratio)
	}
	length := func(ratio float64) int { return int(ratio / largest * barWidthMax) }
	for i, r := range rows {
		ratio, class, y := all.cell(r, c).ratio, "better", headHeight+i*rowHeight
		if ratio == 0 {
			continue
		}
		if lower && ratio > 1 || !lower && ratio < 1 {
			class = "worse"
		}
		fmt.Fprintf(b, `<rect class="%s" x="%d" y="%d" width="%d" height="%d"/>`+"\n", class, x, y, length(ratio), barHeight)
		text(b, "", x+length(max(ratio, 1))+6, y+barHeight-3, fmt.Sprintf("%.2f", ratio))
	}
	bottom := headHeight + len(rows)*rowHeight
	fmt.Fprintf(b, `<line x1="%d" x2="%[1]d" y1="%d" y2="%d"/>`+"\n", x+length(1), headHeight-6, bottom)
	text(b, "note", x+length(1)-28, bottom+margin, "Kafka = 1")
}

func text(b *bytes.Buffer, class string, x, y int, s string) {
	fmt.Fprintf(b, `<text class="%s" x="%d" y="%d">%s</text>`+"\n", class, x, y, s)
}
