package timeline

import (
	"cmp"
	_ "embed"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"html/template"
	"io"
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

var (
	//go:embed page.html
	pageHTML string
	//go:embed page.css
	pageCSS string
	//go:embed page.js
	pageJS string
)

// itemsMax is the maximum number of messages, and of trace lines, in a page.
const itemsMax = 30_000

// data is the input of page.js.
type data struct {
	End        int64        `json:"end"`
	ClientsEnd int64        `json:"clientsEnd"`
	Healed     int64        `json:"healed"` // 0 if the run ended earlier
	Lanes      []lane       `json:"lanes"`
	Changes    []change     `json:"changes"`
	Faults     []band       `json:"faults"`
	Partitions []*partition `json:"partitions"`
	Messages   []message    `json:"messages"`
	Lines      []Line       `json:"lines"`
	Violations []violation  `json:"violations"`
	Steps      []step       `json:"steps"`
}

// message is a client's request and its response.
type message struct {
	ID     int64  `json:"id"`
	Client string `json:"client"`
	Host   string `json:"host"`
	From   int64  `json:"from"`
	To     int64  `json:"to"`
	OK     bool   `json:"ok"`
	Text   string `json:"text"`
}

// WriteHTML writes the page. The page loads nothing, and shows all text of the run as text.
func (r *Run) WriteHTML(w io.Writer) error {
	page, err := template.New("page").Parse(pageHTML)
	if err != nil {
		return err
	}
	d := data{
		End: r.end(), ClientsEnd: r.clientsEnd(), Healed: r.lineAt("run", "healed"), Lanes: r.lanes(), Changes: r.changes(), Faults: r.faults(),
		Partitions: r.partitions(), Violations: r.violations(), Steps: r.steps(),
	}
	for i, b := range d.Faults {
		d.Faults[i].Effects = r.describeEffects(b, d.Changes)
	}
	focus := d.End
	if len(d.Violations) > 0 {
		focus = d.Violations[0].At
	}
	all, involved := r.shownOps(), r.involved()
	ops := nearest(all, func(op *history.Op) int64 {
		if involved[op.ID] {
			return 0
		}
		return op.Invoke - focus
	})
	for _, op := range ops {
		d.Messages = append(d.Messages, message{op.ID, op.Client, hostOf(op.Node), op.Invoke, endOf(op), op.OK(), r.describeOp(op)})
	}
	d.Lines = nearest(r.Lines, func(l Line) int64 { return l.At - focus })
	// This encoder writes a nil slice as an empty array. The option escapes <, > and &, so no text can
	// end the script element.
	encoded, err := json.Marshal(d, jsontext.EscapeForHTML(true), jsontext.AllowInvalidUTF8(true))
	if err != nil {
		return err
	}
	return page.Execute(w, map[string]any{
		"Run": r, "Data": d, "JSON": template.JS(encoded), "Omitted": len(all) - len(ops) + len(r.Lines) - len(d.Lines),
		"Style": template.CSS(pageCSS), "Script": template.JS(pageJS),
	})
}

// nearest returns at most itemsMax items, those whose distance is closest to zero.
func nearest[T any](items []T, distance func(T) int64) []T {
	if len(items) <= itemsMax {
		return items
	}
	size := func(item T) int64 { return max(distance(item), -distance(item)) }
	return slices.SortedStableFunc(slices.Values(items), func(a, b T) int { return cmp.Compare(size(a), size(b)) })[:itemsMax]
}
