package store

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/moldau/moldau/serde/schema"
)

// Schema is one version of a subject.
type Schema struct {
	Subject   string // qualified
	Version   int32
	ID        int32 // unique within the context
	Deleted   bool  // soft-deleted; still readable by ID
	Timestamp int64 // record timestamp, in milliseconds
	*Content
}

// Content is the part of a schema that an ID identifies.
type Content struct {
	Type       schema.Type
	Text       string
	References []schema.Reference
	Metadata   *schema.Metadata
	Rules      *schema.RuleSet
	GUID       schema.GUID
	md5        []byte // copied from the record, if present
}

// Store holds the state of a registry. Create one with New.
type Store struct {
	defaults Defaults

	mu sync.RWMutex
	state
}

// state is the state built from the records.
type state struct {
	table    table // includes soft-deleted versions
	contexts map[string]*context
	configs  map[string]*Config // keyed by qualified subject or context; "" is the global configuration
	modes    map[string]Mode
	rewrites map[string]versionKey // versions whose last record contradicts the state, by record key
	aborted  int32                 // number of aborted transactions; each may have assigned an ID

	keyEncodings map[string][][]byte // non-canonical encodings of keys, by canonical encoding
}

// Defaults holds the settings that apply when nothing is configured.
type Defaults struct {
	Compatibility string
	// Mutable allows modes to be changed.
	Mutable bool
	// ValidateFields enables the check for reserved field names.
	ValidateFields bool
	// Lenient allows new schemas to have the mistakes that older registries accepted.
	Lenient bool
}

// New returns an empty store.
func New(defaults Defaults) *Store {
	s := &Store{defaults: defaults, state: state{
		table: table{extras: map[rowIndex]*Content{}, bySubject: newLists[uint64]()}, contexts: map[string]*context{},
		configs: map[string]*Config{}, modes: map[string]Mode{}, rewrites: map[string]versionKey{}, keyEncodings: map[string][][]byte{},
	}}
	s.context(DefaultContext).known = true
	return s
}

// Empty returns a new store with the same defaults.
func (s *Store) Empty() *Store { return New(s.defaults) }

// Replace takes over the state of another store, which must not be used afterwards.
func (s *Store) Replace(by *Store) {
	by.ReserveIDs(s)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state = by.state
}

// ReserveIDs prevents the IDs that another store has seen from being assigned again.
func (s *Store) ReserveIDs(of *Store) {
	seen := of.maxIDs()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reserve(seen)
}

func (s *Store) reserve(maxIDs map[string]int32) {
	for name, id := range maxIDs { //det:ok the contexts are independent
		c := s.context(name)
		c.maxID = max(c.maxID, id)
	}
}

// Apply applies the next record of the topic. If the record cannot be decoded, Apply returns an
// error and ignores the record.
func (s *Store) Apply(r Record, timestamp int64) error {
	var key recordKey
	if err := json.Unmarshal(r.Key, &key); err != nil {
		return fmt.Errorf("key %q: %w", r.Key, err)
	}
	var value schemaValue
	if key.Kind == keySchema && r.Value != nil { // decode the large value outside the lock
		if err := json.Unmarshal(r.Value, &value); err != nil {
			return fmt.Errorf("value of key %s: %w", r.Key, err)
		}
	}
	canonical := key.canonical()
	s.mu.Lock()
	defer s.mu.Unlock()
	if canonical != nil && !bytes.Equal(canonical, r.Key) {
		s.trackEncoding(canonical, r)
	}
	switch {
	case key.Kind == keySchema && r.Value == nil:
		delete(s.rewrites, string(r.Key))
		if p, found := s.table.find(key.subject(), key.Version); found {
			s.remove(p)
		}
	case key.Kind == keySchema:
		one := &Schema{Subject: key.subject(), Version: key.Version, ID: value.ID, Deleted: value.Deleted, Timestamp: timestamp, Content: contentOf(&value)}
		s.put(one, r.Key)
	default:
		if err := s.applyOther(&key, r.Value); err != nil {
			return fmt.Errorf("value of key %s: %w", r.Key, err)
		}
	}
	return nil
}

func contentOf(v *schemaValue) *Content {
	c := &Content{Type: v.Type, Text: v.Schema, References: v.References, Metadata: v.Metadata, Rules: v.Rules, md5: v.MD5}
	if c.Type == "" {
		c.Type = schema.Avro
	}
	if len(v.MD5) == len(c.GUID) {
		c.GUID = schema.GUID(v.MD5)
	} else {
		c.GUID = schema.Fingerprint(c.Text, c.References, c.Metadata, c.Rules)
	}
	return c
}

// Aborted records an aborted transaction. Confluent Schema Registry reads aborted records, so the
// ID that the transaction may have assigned in any context is not assigned again.
func (s *Store) Aborted() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.aborted++
	for _, c := range s.contexts { //det:ok the contexts are independent
		if c.maxID < math.MaxInt32 {
			c.maxID++
		}
	}
}

// applyOther applies records other than schemas. It ignores unknown key types.
func (s *Store) applyOther(key *recordKey, value []byte) error {
	subject := key.subject()
	if value == nil {
		switch key.Kind {
		case keyConfig:
			delete(s.configs, subject)
		case keyMode:
			delete(s.modes, subject)
		case keyContext:
			s.context(key.Context).known = false
		}
		return nil
	}
	switch key.Kind {
	case keyConfig:
		config := &Config{}
		if err := json.Unmarshal(value, config); err != nil {
			return err
		}
		s.configs[subject] = config
	case keyMode:
		var v modeValue
		if err := json.Unmarshal(value, &v); err != nil {
			return err
		}
		s.modes[subject] = v.Mode
	case keyContext:
		s.context(key.Context).known = true
	case keyDeleteSubject:
		var v deleteSubjectValue
		if err := json.Unmarshal(value, &v); err != nil {
			return err
		}
		s.markDeleted(v.Subject, v.Version)
	case keyClearSubject:
		s.clear(subject)
	case keyNoop:
		var v noopValue
		if err := json.Unmarshal(value, &v); err != nil {
			return err
		}
		s.reserve(v.MaxIDs)
	}
	return nil
}

// put stores a version unless it contradicts the current state.
func (s *Store) put(one *Schema, key []byte) {
	c := s.context(ContextOf(one.Subject))
	old, found := s.table.find(one.Subject, one.Version)
	same := c.ids.get(one.ID)
	replaces := found && (s.table.rows[old].id != one.ID || s.table.differs(old, one.Content) || s.table.rows[old].deleted && !one.Deleted)
	if replaces && !s.modeInScope(one.Subject).importing() || len(same) > 0 && s.table.differs(same[0], one.Content) {
		s.rewrites[string(key)] = versionKey{one.Subject, one.Version}
		return
	}
	delete(s.rewrites, string(key))
	if found {
		s.remove(old)
	}
	p := s.table.add(one, c.ids.get(one.ID))
	c.maxID = max(c.maxID, one.ID)
	c.ids.add(one.ID, p)
	c.assignID(one.GUID, one.ID)
	for _, ref := range one.References {
		target := relativeTo(one.Subject, ref.Subject)
		s.context(ContextOf(target)).referencedBy.add(versionKey{target, int32(ref.Version)}, p)
	}
}

// remove deletes a version permanently.
func (s *Store) remove(p rowIndex) {
	one := s.table.schema(p)
	c := s.context(ContextOf(one.Subject))
	if c.ids.remove(one.ID, p); len(c.ids.get(one.ID)) == 0 {
		c.removeID(one.GUID, one.ID)
	}
	for _, ref := range one.References {
		target := relativeTo(one.Subject, ref.Subject)
		s.context(ContextOf(target)).referencedBy.remove(versionKey{target, int32(ref.Version)}, p)
	}
	s.table.remove(p)
}

// markDeleted soft-deletes the versions of a subject up to upTo. Compaction retains only the
// subject's last deletion, so a higher version that an earlier deletion covered needs its own
// record.
func (s *Store) markDeleted(subject string, upTo int32) {
	for _, p := range s.table.versions(subject) {
		switch r := &s.table.rows[p]; {
		case r.version <= upTo && !r.deleted:
			r.deleted, r.withSubject = true, true
		case r.version > upTo && r.withSubject:
			s.rewrites[string(schemaKey(subject, r.version))] = versionKey{subject, r.version}
		}
	}
}

// clear removes the soft-deleted versions of a subject or context.
func (s *Store) clear(name string) {
	for _, subject := range s.table.subjects(matches(name)) {
		for _, p := range slices.Clone(s.table.versions(subject)) {
			if s.table.rows[p].deleted {
				s.remove(p)
			}
		}
	}
}

// Contradicted returns the records that the leader must rewrite so that compaction preserves the
// current state. See the package comment.
func (s *Store) Contradicted() (records []Record) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for key, of := range s.rewrites { //det:ok sorted below
		r := Record{Key: []byte(key)}
		if p, found := s.table.find(of.subject, of.version); found { // use the current state; the version may have been deleted since
			r.Value = s.table.schema(p).record().Value
		}
		records = append(records, r)
	}
	slices.SortFunc(records, func(a, b Record) int { return bytes.Compare(a.Key, b.Key) })
	return records
}

// Noop returns a record that changes nothing. A reader that has seen it has seen all earlier
// records. It also preserves the highest IDs.
func (s *Store) Noop() Record {
	return Record{Key: noopKey(), Value: encode(noopValue{s.maxIDs()})}
}

// maxIDs returns the highest ID of each context.
func (s *Store) maxIDs() map[string]int32 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	ids := map[string]int32{}
	for name, c := range s.contexts { //det:ok the result is a map
		if c.maxID > 0 {
			ids[name] = c.maxID
		}
	}
	return ids
}
