package iceberg

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// tableName is the levels of a namespace and the name of a table, separated by dots.
type tableName string

func (n tableName) check() error {
	const nameBytesMax = 1000
	parts := strings.Split(string(n), ".")
	if len(parts) < 2 || slices.Contains(parts, "") || len(n) > nameBytesMax || strings.ContainsAny(string(n), `/\`) || strings.ContainsFunc(string(n), unicode.IsControl) {
		return fmt.Errorf("invalid table name %.100q: must have the form NAMESPACE.TABLE", n)
	}
	return nil
}

func (n tableName) split() (namespace []string, table string) {
	parts := strings.Split(string(n), ".")
	return parts[:len(parts)-1], parts[len(parts)-1]
}

// loaded is the catalog's description of a table.
type loaded struct {
	Metadata    metadata
	Config      map[string]string
	Credentials []struct {
		Prefix string
		Config map[string]string
	} `json:"storage-credentials"`
}

// metadata holds the parts of a table's metadata that the sink uses.
type metadata struct {
	FormatVersion int    `json:"format-version"`
	UUID          string `json:"table-uuid"`
	Location      string
	LastSequence  int64 `json:"last-sequence-number"`
	LastUpdatedMs int64 `json:"last-updated-ms"`
	LastColumnID  int   `json:"last-column-id"`
	SchemaID      int   `json:"current-schema-id"`
	Schemas       []schema
	SpecID        int    `json:"default-spec-id"`
	Specs         []spec `json:"partition-specs"`
	Properties    map[string]string
	Snapshots     []snapshot
	Refs          map[string]ref

	token string // the bearer token that the catalog has issued for commits to this table, or ""
	// isBuiltin is true in the built-in catalog.
	isBuiltin bool
}

type snapshot struct {
	ID           int64             `json:"snapshot-id"`
	ParentID     *int64            `json:"parent-snapshot-id,omitempty"`
	Sequence     int64             `json:"sequence-number"`
	TimestampMs  int64             `json:"timestamp-ms"`
	ManifestList string            `json:"manifest-list"`
	Summary      map[string]string `json:"summary"`
	SchemaID     int               `json:"schema-id"`
}

// ref is a branch or a tag. Action and Name are set only in the update that moves a branch.
type ref struct {
	Action           string `json:"action,omitempty"`
	Name             string `json:"ref-name,omitempty"`
	Type             string `json:"type"`
	SnapshotID       *int64 `json:"snapshot-id"`
	MinSnapshots     int64  `json:"min-snapshots-to-keep,omitempty"`
	MaxSnapshotAgeMs int64  `json:"max-snapshot-age-ms,omitempty"`
	MaxRefAgeMs      int64  `json:"max-ref-age-ms,omitempty"`
}

// mainBranch is the branch that readers use by default.
const mainBranch = "main"

// layout returns the current layout, or an error if the sink cannot write to the table.
func (m *metadata) layout() (*layout, error) {
	s := slices.IndexFunc(m.Schemas, func(s schema) bool { return s.ID == m.SchemaID })
	p := slices.IndexFunc(m.Specs, func(p spec) bool { return p.ID == m.SpecID })
	switch {
	case m.FormatVersion != 2:
		return nil, fmt.Errorf("format version %d is not supported: the table property format-version must be 2", m.FormatVersion)
	case s < 0 || p < 0:
		return nil, errors.New("the metadata has no current schema or partition specification")
	}
	return newLayout(m.Schemas[s], m.Specs[p])
}

// head returns the snapshot to which a commit to a branch appends, or nil. A new branch starts at
// the main branch.
func (m *metadata) head(branch string) (*snapshot, error) {
	id := cmp.Or(m.Refs[branch].SnapshotID, m.Refs[mainBranch].SnapshotID)
	if m.Refs[branch].Type == "tag" {
		return nil, fmt.Errorf("%s is a tag, not a branch", branch)
	}
	if id == nil {
		return nil, nil
	}
	at := slices.IndexFunc(m.Snapshots, func(s snapshot) bool { return s.ID == *id })
	if at < 0 {
		return nil, fmt.Errorf("the metadata has no snapshot %d", *id)
	}
	return &m.Snapshots[at], nil
}

// assertRef returns the requirement that a branch or a tag has not changed.
func (m *metadata) assertRef(name string) object {
	return object{"type": "assert-ref-snapshot-id", "ref": name, "snapshot-id": m.Refs[name].SnapshotID}
}

// enabled returns a table property whose default is true.
func (m *metadata) enabled(name string) bool {
	return strings.EqualFold(cmp.Or(m.Properties[name], "true"), "true")
}

// number returns a numeric table property.
func (m *metadata) number(name string, fallback int64) (int64, error) {
	text, ok := m.Properties[name]
	if !ok {
		return fallback, nil
	}
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil || n < 0 {
		return 0, fmt.Errorf("the table property %s must be a whole number that is not negative, but it is %.40q", name, text)
	}
	return n, nil
}

// directory returns the location that contains new files, with a final slash. kind is data or metadata.
func (m *metadata) directory(kind string) string {
	directory := cmp.Or(m.Properties["write."+kind+".path"], strings.TrimRight(m.Location, "/")+"/"+kind)
	return strings.TrimRight(directory, "/") + "/"
}

// path returns the location of a new file.
func (m *metadata) path(kind, name string) string {
	if m.isBuiltin {
		name = dayOf(m.LastUpdatedMs) + "/" + name
	}
	return m.directory(kind) + name
}
