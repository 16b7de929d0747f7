package tables

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// OrphanAge is the age after which a sink may delete a file that no snapshot needs. The catalog rejects a
	// snapshot whose files were staged earlier than that before the table's last change.
	OrphanAge = 3 * 24 * time.Hour
	// StagedKey is the entry in a snapshot's summary that has the table's last-updated-ms at the time of staging.
	StagedKey = "moldau.staged-ms"
	// RowsKey is the entry in a snapshot's summary that has the number of rows that are not deleted.
	RowsKey = "moldau.rows"

	// previousFilesMax is the number of earlier metadata files that a table keeps.
	previousFilesMax = 10
	snapshotAge      = 24 * time.Hour
	mainBranch       = "main"
)

// The table properties of the catalog. They let a recovery rebuild the catalog's topic.
const (
	ownPrefix         = "moldau."
	nameProperty      = ownPrefix + "table"
	connectorProperty = ownPrefix + "connector"
	// TopicPrefix continues with a topic of the table. The value is the digest of that topic's ID.
	TopicPrefix = ownPrefix + "topic."
	// positionPrefix starts the sink's properties, which continue with CONNECTOR/BRANCH/TOPIC/PARTITION.
	positionPrefix = ownPrefix + "position."
)

// AddTopic is the action of an update that only this catalog has. It restricts a table to the readers of a topic.
// A schema change needs it, because the names of the columns come from that topic.
const AddTopic = "moldau-add-topic"

// metadata is the content of a metadata file in format version 2.
type metadata struct {
	FormatVersion     int               `json:"format-version"`
	UUID              string            `json:"table-uuid"`
	Location          string            `json:"location"`
	LastSequence      int64             `json:"last-sequence-number"`
	LastUpdatedMs     int64             `json:"last-updated-ms"`
	LastColumnID      int               `json:"last-column-id"`
	SchemaID          int               `json:"current-schema-id"`
	Schemas           []schema          `json:"schemas"`
	SpecID            int               `json:"default-spec-id"`
	Specs             []spec            `json:"partition-specs"`
	LastPartitionID   int               `json:"last-partition-id"`
	SortOrderID       int               `json:"default-sort-order-id"`
	SortOrders        json.RawMessage   `json:"sort-orders"`
	Properties        map[string]string `json:"properties"`
	CurrentSnapshotID *int64            `json:"current-snapshot-id,omitempty"`
	Refs              map[string]ref    `json:"refs"`
	Snapshots         []snapshot        `json:"snapshots"`
	SnapshotLog       []logEntry        `json:"snapshot-log"`
	MetadataLog       []logEntry        `json:"metadata-log"`
}

type schema struct {
	Type        string          `json:"type"`
	ID          int             `json:"schema-id"`
	Identifiers []int           `json:"identifier-field-ids,omitempty"`
	Fields      json.RawMessage `json:"fields"`
}

type spec struct {
	ID     int `json:"spec-id"`
	Fields []struct {
		SourceID  int    `json:"source-id"`
		FieldID   int    `json:"field-id"`
		Name      string `json:"name"`
		Transform string `json:"transform"`
	} `json:"fields"`
}

type ref struct {
	Type       string `json:"type"`
	SnapshotID int64  `json:"snapshot-id"`
}

type snapshot struct {
	ID           int64           `json:"snapshot-id"`
	ParentID     *int64          `json:"parent-snapshot-id,omitempty"`
	Sequence     int64           `json:"sequence-number"`
	TimestampMs  int64           `json:"timestamp-ms"`
	ManifestList string          `json:"manifest-list"`
	Summary      json.RawMessage `json:"summary,omitempty"` // most of a file, and rarely needed
	SchemaID     int             `json:"schema-id"`
}

// number returns a number in the summary, or 0.
func (s *snapshot) number(key string) int64 {
	var summary map[string]string
	_ = json.Unmarshal(s.Summary, &summary) // an invalid summary has no numbers
	n, _ := strconv.ParseInt(summary[key], 10, 64)
	return n
}

// logEntry is an entry of the snapshot log or of the metadata log.
type logEntry struct {
	TimestampMs int64  `json:"timestamp-ms"`
	SnapshotID  int64  `json:"snapshot-id,omitempty"`
	File        string `json:"metadata-file,omitempty"`
}

// creation is the request to create a table.
type creation struct {
	Name       string
	Schema     schema
	Spec       spec `json:"partition-spec"`
	Properties map[string]string
}

// newMetadata returns the metadata of a table without its identity.
func newMetadata(c creation, nowMs int64) (*metadata, error) {
	const lastPartitionIDDefault = 999
	m := &metadata{
		FormatVersion: 2, LastUpdatedMs: nowMs, SchemaID: c.Schema.ID, SpecID: c.Spec.ID,
		LastPartitionID: lastPartitionIDDefault, SortOrders: json.RawMessage(`[{"order-id":0,"fields":[]}]`),
		Refs: map[string]ref{}, Snapshots: []snapshot{}, SnapshotLog: []logEntry{}, MetadataLog: []logEntry{},
		Properties: map[string]string{"history.expire.max-snapshot-age-ms": fmt.Sprint(snapshotAge.Milliseconds())},
	}
	for _, name := range slices.Sorted(maps.Keys(c.Properties)) {
		isLocation := strings.HasPrefix(name, "write.") && strings.HasSuffix(name, "path")
		if isLocation || (strings.HasPrefix(name, ownPrefix) && !isOfTopicTable(name)) {
			return nil, invalid("the built-in catalog does not accept the table property %.200s", name)
		}
		m.Properties[name] = c.Properties[name]
	}
	delete(m.Properties, "format-version")
	if err := m.addSchema(c.Schema); err != nil {
		return nil, err
	}
	return m, m.addSpec(c.Spec)
}

// change is the request to commit to a table.
type change struct {
	Requirements []requirement
	Updates      []update
}

type requirement struct {
	Type, UUID, Ref string
	SnapshotID      *int64 `json:"snapshot-id"`
	SchemaID        int    `json:"current-schema-id"`
	LastColumnID    int    `json:"last-assigned-field-id"`
}

type update struct {
	Action      string
	Schema      schema
	SchemaID    int `json:"schema-id"`
	Spec        spec
	Snapshot    snapshot
	RefName     string  `json:"ref-name"`
	SnapshotID  int64   `json:"snapshot-id"`
	SnapshotIDs []int64 `json:"snapshot-ids"`
	Updates     map[string]string
	Topic       string `json:"topic"`
	TopicDigest int64  `json:"topic-digest"`
}

// apply makes the changes that the sink can request. file is the location of the unchanged metadata. It returns
// the earlier files that the table no longer keeps. After an error, the metadata is invalid.
func (m *metadata) apply(c change, file string, nowMs int64) (obsolete []string, err error) {
	for _, r := range c.Requirements {
		if !m.meets(r) {
			return nil, conflict("the table does not meet the requirement %.100s", r.Type)
		}
	}
	m.MetadataLog = append(m.MetadataLog, logEntry{TimestampMs: m.LastUpdatedMs, File: file})
	for len(m.MetadataLog) > previousFilesMax {
		obsolete = append(obsolete, m.MetadataLog[0].File)
		m.MetadataLog = m.MetadataLog[1:]
	}
	for _, u := range c.Updates {
		if err := m.update(u); err != nil {
			return nil, err
		}
	}
	m.LastUpdatedMs = max(m.LastUpdatedMs, nowMs)
	return obsolete, nil
}

func (m *metadata) meets(r requirement) bool {
	switch r.Type {
	case "assert-table-uuid":
		return r.UUID == m.UUID
	case "assert-current-schema-id":
		return r.SchemaID == m.SchemaID
	case "assert-last-assigned-field-id":
		return r.LastColumnID == m.LastColumnID
	case "assert-ref-snapshot-id":
		current, exists := m.Refs[r.Ref]
		if r.SnapshotID == nil {
			return !exists
		}
		return exists && current.SnapshotID == *r.SnapshotID
	}
	return false
}

func (m *metadata) update(u update) error {
	const lastAdded = -1
	switch {
	case u.Action == "add-schema":
		return m.addSchema(u.Schema)
	case u.Action == "set-current-schema" && u.SchemaID == lastAdded:
		m.SchemaID = m.Schemas[len(m.Schemas)-1].ID
		return nil
	case u.Action == "add-spec":
		return m.addSpec(u.Spec)
	case u.Action == "add-snapshot":
		return m.addSnapshot(u.Snapshot)
	case u.Action == "set-snapshot-ref":
		return m.setBranch(u.RefName, u.SnapshotID)
	case u.Action == "remove-snapshots":
		return m.removeSnapshots(u.SnapshotIDs)
	case u.Action == "set-properties":
		return m.setPositions(u.Updates)
	case u.Action == AddTopic:
		return m.admit(u.Topic, u.TopicDigest)
	}
	return invalid("the update %.100s is not supported", u.Action)
}

func (m *metadata) addSchema(s schema) error {
	var fields any
	if err := json.Unmarshal(s.Fields, &fields); err != nil {
		return invalid("the schema has no fields")
	}
	if slices.ContainsFunc(m.Schemas, func(other schema) bool { return other.ID == s.ID }) {
		return conflict("the schema %d exists", s.ID)
	}
	m.Schemas = append(m.Schemas, s)
	m.LastColumnID = max(m.LastColumnID, highestID(fields))
	return nil
}

// highestID returns the highest field ID in the decoded JSON of a type.
func highestID(node any) (id int) {
	switch n := node.(type) {
	case []any:
		for _, field := range n {
			id = max(id, highestID(field))
		}
	case map[string]any:
		for name, member := range n { //det:ok computes a maximum
			if number, ok := member.(float64); ok && (name == "id" || strings.HasSuffix(name, "-id")) {
				id = max(id, int(number))
			}
			id = max(id, highestID(member))
		}
	}
	return id
}

func (m *metadata) addSpec(p spec) error {
	if slices.ContainsFunc(m.Specs, func(other spec) bool { return other.ID == p.ID }) {
		return conflict("the partition specification %d exists", p.ID)
	}
	m.Specs = append(m.Specs, p)
	for _, f := range p.Fields {
		m.LastPartitionID = max(m.LastPartitionID, f.FieldID)
	}
	return nil
}

func (m *metadata) snapshot(id int64) *snapshot {
	at := slices.IndexFunc(m.Snapshots, func(s snapshot) bool { return s.ID == id })
	if at < 0 {
		return nil
	}
	return &m.Snapshots[at]
}

func (m *metadata) addSnapshot(s snapshot) error {
	if s.Sequence <= m.LastSequence || m.snapshot(s.ID) != nil {
		return conflict("the table already has the sequence number or the ID of the snapshot %d", s.ID)
	}
	if s.number(StagedKey) < m.LastUpdatedMs-OrphanAge.Milliseconds() {
		return conflict("the files of the snapshot %d may have been deleted as orphans", s.ID)
	}
	s.TimestampMs = max(s.TimestampMs, m.LastUpdatedMs) // readers require ordered logs
	m.Snapshots = append(m.Snapshots, s)
	m.LastSequence = s.Sequence
	m.LastUpdatedMs = s.TimestampMs
	return nil
}

func (m *metadata) setBranch(name string, id int64) error {
	s := m.snapshot(id)
	if s == nil {
		return invalid("the snapshot %d does not exist", id)
	}
	m.Refs[name] = ref{Type: "branch", SnapshotID: id}
	if name == mainBranch {
		m.CurrentSnapshotID = &id
		m.SnapshotLog = append(m.SnapshotLog, logEntry{TimestampMs: s.TimestampMs, SnapshotID: id})
	}
	return nil
}

func (m *metadata) removeSnapshots(ids []int64) error {
	for _, name := range slices.Sorted(maps.Keys(m.Refs)) {
		if slices.Contains(ids, m.Refs[name].SnapshotID) {
			return conflict("the branch %s needs the snapshot %d", name, m.Refs[name].SnapshotID)
		}
	}
	m.Snapshots = slices.DeleteFunc(m.Snapshots, func(s snapshot) bool { return slices.Contains(ids, s.ID) })
	for i, e := range slices.Backward(m.SnapshotLog) {
		if slices.Contains(ids, e.SnapshotID) { // a gap would give a query for a past time the wrong snapshot
			m.SnapshotLog = m.SnapshotLog[i+1:]
			break
		}
	}
	return nil
}

// setPositions sets the sink's positions and missing offsets, and binds the table to the IDs of their topics.
func (m *metadata) setPositions(positions map[string]string) error {
	for _, key := range slices.Sorted(maps.Keys(positions)) {
		if isOfTopicTable(key) {
			m.Properties[key] = positions[key]
			continue
		}
		parts := strings.Split(key, "/")
		if !strings.HasPrefix(key, positionPrefix) || len(parts) < 4 {
			return invalid("the built-in catalog does not accept the table property %.200s", key)
		}
		var offset, timestamp, digest int64
		if _, err := fmt.Sscan(positions[key]+" 0", &offset, &timestamp, &digest); err != nil {
			return invalid("the table property %.200s is not a position", key)
		}
		if err := m.admit(parts[len(parts)-2], digest); err != nil {
			return err
		}
		m.Properties[key] = positions[key]
	}
	return nil
}

// admit binds the table to a topic, unless it has another topic with that name.
func (m *metadata) admit(topic string, digest int64) error {
	if bound, ok := m.topics()[topic]; ok && bound != digest {
		return invalid("topic %s was recreated or is in another cluster: write to another table, or run "+
			"'moldau table drop'; after a failover, run 'moldau table recover --rebind'", topic)
	}
	m.bind(map[string]int64{topic: digest})
	return nil
}

// topics returns the digest of the ID of each topic whose records the table has received.
func (m *metadata) topics() map[string]int64 {
	topics := map[string]int64{}
	for name, value := range m.Properties { //det:ok builds a map
		if topic, ok := strings.CutPrefix(name, TopicPrefix); ok {
			topics[topic], _ = strconv.ParseInt(value, 10, 64) // bind has written it
		}
	}
	return topics
}

func (m *metadata) bind(topics map[string]int64) {
	for topic, digest := range topics { //det:ok builds a map
		m.Properties[TopicPrefix+topic] = fmt.Sprint(digest)
	}
}
