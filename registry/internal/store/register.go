package store

import (
	"fmt"
	"math"
	"slices"

	"github.com/moldau/moldau/registry/compat"
	"github.com/moldau/moldau/serde/schema"
)

// Find returns the version of the candidate's subject that matches the candidate, or nil.
func (s *Store) Find(c Candidate, deleted bool) (*Schema, error) {
	found, err := s.find(&c, deleted)
	if found != nil || err != nil {
		return found, err
	}
	previous := s.Version(c.Subject, Latest, false)
	if previous == nil {
		return nil, nil
	}
	// Retry with the defaults that a registration would fill in.
	filled := c
	withDefaults(&filled, s.ConfigInScope(c.Subject), previous, 0)
	if filled.Metadata == c.Metadata && filled.Rules == c.Rules {
		return nil, nil
	}
	return s.find(&filled, deleted)
}

func (s *Store) find(c *Candidate, deleted bool) (*Schema, error) {
	p, err := s.prepare(c, false, s.ModeInScope(c.Subject).importing())
	if p == nil || err != nil {
		return nil, err
	}
	filter := Live
	if deleted {
		filter = WithDeleted
	}
	versions := s.Versions(c.Subject, filter)
	if c.Version == Latest && len(versions) > 0 {
		versions = versions[len(versions)-1:]
	}
	return s.findLatest(p, versions), nil
}

// findLatest returns the latest of the versions that has the content of p.
func (s *Store) findLatest(p *prepared, versions []*Schema) *Schema {
	for _, one := range slices.Backward(versions) {
		if one.GUID == p.GUID && one.Text == p.Text && one.Type == p.Type {
			return one
		}
	}
	for _, one := range slices.Backward(versions) {
		if s.equivalent(p, one) {
			return one
		}
	}
	return nil
}

// FindAnywhere is like Find, but also searches the other contexts if the subject is unqualified.
func (s *Store) FindAnywhere(c Candidate, deleted bool) (*Schema, error) {
	found, err := s.Find(c, deleted)
	if found != nil || err != nil || ContextOf(c.Subject) != DefaultContext {
		return found, err
	}
	for _, context := range s.Contexts()[1:] {
		other := c
		other.Subject = joinName(context, c.Subject)
		if s.HasSubject(other.Subject, deleted) {
			if found, err := s.Find(other, deleted); found != nil && err == nil {
				return found, nil
			}
		}
	}
	return nil, nil
}

// Registered returns the existing version if registering the candidate would write nothing. If it
// returns nil, the caller must call Register.
func (s *Store) Registered(c Candidate) (*Schema, error) {
	config := s.ConfigInScope(c.Subject)
	if config.DefaultMetadata != nil || config.OverrideMetadata != nil || config.DefaultRuleSet != nil || config.OverrideRuleSet != nil {
		return nil, nil
	}
	found, err := s.find(&c, false)
	if found == nil || err != nil || c.ID >= 0 && c.ID != found.ID || c.Version > 0 && c.Version != found.Version {
		return nil, err
	}
	return found, nil
}

// Register validates a candidate and returns the records that register it. There are no records if
// it is already registered.
func (s *Store) Register(c Candidate, force bool) (*Schema, []Record, error) {
	mode := s.ModeInScope(c.Subject)
	if err := mayRegister(&c, mode); err != nil {
		return nil, nil, err
	}
	all, live := s.Versions(c.Subject, WithDeleted), s.Versions(c.Subject, Live)
	next := int32(1)
	if len(all) > 0 {
		next = all[len(all)-1].Version + 1
	}
	config := s.ConfigInScope(c.Subject)
	if !mode.importing() {
		if err := fill(&c, config, live, next); err != nil {
			return nil, nil, err
		}
	}
	if mode != Import {
		c.ID = -1
	}
	strict := c.ID < 0 && s.validatesNew(config)
	p, err := s.prepare(&c, strict, mode.importing())
	if err != nil {
		return nil, nil, err
	}
	if p == nil {
		return nil, nil, invalidSchema("Empty schema")
	}
	if c.Version == 0 {
		if found := s.findLatest(p, live); found != nil && (c.ID < 0 || c.ID == found.ID) {
			return found, nil, nil
		}
	}
	if !mode.importing() && !force {
		if messages := s.incompatibilities(config, p, live); len(messages) > 0 {
			return nil, nil, incompatible(c.Subject, "["+join(messages)+"]")
		}
	}
	return s.assign(&c, p, all, next, mode)
}

func mayRegister(c *Candidate, mode Mode) error {
	context := contextName(c.Subject)
	switch {
	case mode.readOnly():
		return notPermitted("Subject %s in context %s is in read-only mode", c.Subject, context)
	case c.ID >= 0 && !mode.importing():
		return notPermitted("Subject %s in context %s is not in import mode", c.Subject, context)
	case c.ID < 0 && mode != ReadWrite:
		return notPermitted("Subject %s in context %s is not in read-write mode", c.Subject, context)
	}
	return nil
}

// fill fills in what a candidate omits. This includes the text if a request changes only the
// metadata.
func fill(c *Candidate, config *Config, live []*Schema, next int32) error {
	var previous *Schema
	if len(live) > 0 {
		previous = live[len(live)-1]
	}
	if c.Text == "" {
		if previous == nil {
			return invalidSchema("Empty schema")
		}
		c.Text, c.Type, c.References = previous.Text, previous.Type, previous.References
	}
	withDefaults(c, config, previous, next)
	return nil
}

// assign assigns a version and an ID to a candidate and builds the records.
func (s *Store) assign(c *Candidate, p *prepared, all []*Schema, next int32, mode Mode) (*Schema, []Record, error) {
	one := &Schema{Subject: c.Subject, Version: c.Version, ID: c.ID, Content: p.Content}
	if one.Version <= 0 {
		if next <= 0 {
			return nil, nil, noVersionLeft(c.Subject)
		}
		one.Version = next
	} else if one.Version != next && !mode.importing() {
		return nil, nil, invalidSchema("Version is not one more than previous version")
	}
	context := ContextOf(c.Subject)
	s.mu.RLock()
	there, known, first := s.contexts[context], false, s.aborted+1
	if there != nil {
		known = there.known
		if one.ID < 0 {
			one.ID = s.idOf(there, p.Content)
		}
		if one.ID < 0 {
			if there.maxID == math.MaxInt32 {
				s.mu.RUnlock()
				return nil, nil, noIDLeft(context)
			}
			one.ID = there.maxID + 1
		}
		if same := there.ids.get(one.ID); len(same) > 0 && s.table.differs(same[0], one.Content) {
			s.mu.RUnlock()
			return nil, nil, notPermitted("Overwrite new schema with id %d in context %s is not permitted.", one.ID, contextName(c.Subject))
		}
	}
	s.mu.RUnlock()
	if one.ID < 0 {
		one.ID = first
	}
	var records []Record
	if !known {
		records = append(records, contextRecord(context))
	}
	for _, old := range all {
		replaced := old.Version == one.Version && (old.ID != one.ID || old.Text != one.Text) // an import must first remove the existing version
		revived := old.Deleted && old.ID == one.ID && old.Version < one.Version && len(s.ReferencedBy(old.Subject, old.Version, true)) == 0
		if replaced || revived {
			records = append(records, s.tombstones(schemaKey(old.Subject, old.Version))...)
		}
	}
	return one, append(records, one.record()), nil
}

// idOf returns the latest ID of a content in a context, or -1. A text can be both an Avro schema
// and a JSON Schema. The two have the same GUID but must not have the same ID.
func (s *Store) idOf(c *context, content *Content) int32 {
	if last, ok := c.guids[content.GUID]; ok {
		for _, id := range slices.Backward(append(slices.Clone(c.moreIDs[content.GUID]), last)) {
			if s.table.schema(c.ids.get(id)[0]).Type == content.Type {
				return id
			}
		}
	}
	return -1
}

// Check returns the reasons why a candidate cannot follow the given versions of its subject, worded
// as in Confluent Schema Registry.
func (s *Store) Check(c Candidate, olders []*Schema) (messages []string, err error) {
	config := s.ConfigInScope(c.Subject)
	p, err := s.prepare(&c, s.validatesNew(config), false)
	if err != nil {
		return nil, err
	}
	if p == nil {
		return nil, invalidSchema("Empty schema")
	}
	return s.incompatibilities(config, p, olders), nil
}

func (s *Store) incompatibilities(config *Config, p *prepared, olders []*Schema) (messages []string) {
	validate := config.ValidateFields == nil && s.defaults.ValidateFields || on(config.ValidateFields)
	if validate {
		messages = reservedFields(p, olders)
	}
	level := compat.Level(config.CompatibilityLevel)
	if level != compat.None {
		messages = append(messages, s.unreadableBy(level, config, p, olders)...)
	}
	if len(messages) > 0 {
		messages = append(messages, fmt.Sprintf("{validateFields: '%t', compatibility: '%s'}", validate, level))
	}
	return messages
}

// unreadableBy returns the compatibility problems between a candidate and older versions at the
// given level. It parses only the versions that the level needs, one at a time.
func (s *Store) unreadableBy(level compat.Level, config *Config, p *prepared, olders []*Schema) []string {
	group := func(m *schema.Metadata) string {
		if m == nil {
			return ""
		}
		return m.Properties[config.CompatibilityGroup]
	}
	check := compat.Check
	if config.CompatibilityPolicy == "LENIENT" {
		check = compat.CheckLenient
	}
	for _, old := range slices.Backward(olders) {
		if config.CompatibilityGroup != "" && group(p.Metadata) != group(old.Metadata) {
			continue
		}
		key := comparison{level: string(level), policy: config.CompatibilityPolicy, candidate: p.identity}
		if p.passed != nil {
			key.old = s.identityOf(old.Subject, old.Content)
		}
		if level.Transitive() && p.passed[key] {
			continue
		}
		one, err := s.Parsed(old)
		if err != nil { // accepted by an older registry, but cannot be compared
			continue
		}
		parsed := []schema.Schema{one}
		problems := check(level, p.parsed, parsed)
		if len(problems) > 0 || !level.Transitive() {
			return compat.Messages(problems, parsed, []int{int(old.Version)})
		}
		if p.passed != nil {
			p.passed[key] = true
		}
	}
	return nil
}
