package iceberg

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/moldau/moldau/connect/internal/tables"
)

// Other writers rely on the operation of a snapshot to find the snapshots that conflict with theirs.
// They do not look for new deletes in a snapshot that replaces files.
const (
	operationAppend    = "append"
	operationDelete    = "delete"
	operationOverwrite = "overwrite"
	operationReplace   = "replace"
)

// totals counts files, rows and bytes under the names that the summary of a snapshot uses.
type totals map[string]int64

func (t totals) add(content fileContent, files, rows, bytes int64) {
	t[[...]string{"data-files", "delete-files"}[content.manifestContent()]] += files
	t[[...]string{"records", "position-deletes", "equality-deletes"}[content]] += rows
	t["files-size"] += bytes
}

// summary returns the summary of a snapshot. It has a total only if the parent has that total.
func (s *staged) summary(parent *snapshot) map[string]string {
	added, removed := totals{}, totals{}
	for _, a := range s.additions() {
		added.add(a.content, a.manifest.files[0], a.manifest.rows[0], a.bytes)
	}
	for _, f := range s.removed {
		removed.add(f.content, 1, f.rows, f.bytes)
	}
	operation := operationAppend
	if added["data-files"] == 0 {
		operation = operationDelete
	} else if added["delete-files"] > 0 || s.truncation != nil {
		operation = operationOverwrite
	}
	summary := map[string]string{"operation": cmp.Or(s.operation, operation), "engine-name": "moldau"}
	for _, count := range [...]struct{ name, removal string }{
		{"data-files", "deleted-"}, {"records", "deleted-"}, {"files-size", "removed-"},
		{"delete-files", "removed-"}, {"position-deletes", "removed-"}, {"equality-deletes", "removed-"},
	} {
		name := count.name
		if added[name] > 0 {
			summary["added-"+name] = fmt.Sprint(added[name])
		}
		if removed[name] > 0 {
			summary[count.removal+name] = fmt.Sprint(removed[name])
		}
		if parent == nil || s.truncation != nil {
			summary["total-"+name] = fmt.Sprint(added[name])
		} else if total, err := strconv.ParseInt(parent.Summary["total-"+name], 10, 64); err == nil {
			summary["total-"+name] = fmt.Sprint(total + added[name] - removed[name])
		}
	}
	return summary
}

// countRows adds the number of rows that are not deleted to a summary. Iceberg's totals do not give that number,
// because delete files outlive their rows. In the built-in catalog, each new position delete removes one row.
func (s *staged) countRows(parent *snapshot, summary map[string]string) {
	number := func(text string) int64 {
		n, _ := strconv.ParseInt(text, 10, 64) // an absent count is 0
		return n
	}
	var rows int64
	if parent != nil && s.truncation == nil {
		rows = number(parent.Summary[tables.RowsKey])
	}
	if s.changes > 0 { // compaction changes no row
		rows += number(summary["added-records"]) - number(summary["added-position-deletes"])
	}
	summary[tables.RowsKey] = fmt.Sprint(rows)
}
