package store

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/moldau/moldau/registry/compat"
	"github.com/moldau/moldau/serde/schema"
)

func join(list []string) string { return strings.Join(list, ", ") }

func (s *Store) writable(subject string) error {
	if s.ModeInScope(subject).readOnly() {
		return notPermitted("Subject %s in context %s is in read-only mode", subject, contextName(subject))
	}
	return nil
}

// DeleteVersion returns the version number and the records that delete a version. A version must be
// soft-deleted before it can be deleted permanently.
func (s *Store) DeleteVersion(subject string, version int32, permanent bool) (int32, []Record, error) {
	one := s.Version(subject, version, true)
	if one == nil {
		return 0, nil, s.NotFound(subject, version, true)
	}
	if one.Deleted && !permanent {
		return 0, nil, versionSoftDeleted(subject, version)
	}
	if err := s.writable(subject); err != nil {
		return 0, nil, err
	}
	if len(s.ReferencedBy(subject, one.Version, permanent)) > 0 {
		return 0, nil, referenced(subject, one.Version)
	}
	if !permanent {
		deleted := *one
		deleted.Deleted = true
		return one.Version, []Record{deleted.record()}, nil
	}
	if !one.Deleted {
		return 0, nil, versionNotSoftDeleted(subject, one.Version)
	}
	records := append([]Record{s.Noop()}, s.tombstones(schemaKey(subject, one.Version))...)
	if len(s.Versions(subject, WithDeleted)) == 1 {
		records = append(records, s.forget(subject)...)
	}
	return one.Version, records, nil
}

// forget returns the records that delete the settings of a deleted subject.
func (s *Store) forget(subject string) (records []Record) {
	if s.Mode(subject) != "" {
		records = append(records, s.tombstones(subjectKey(keyMode, subject))...)
	}
	if s.Config(subject) != nil {
		records = append(records, s.tombstones(subjectKey(keyConfig, subject))...)
	}
	return records
}

// DeleteSubject returns the versions of a subject and the records that delete them.
func (s *Store) DeleteSubject(subject string, permanent bool) (versions []int32, records []Record, err error) {
	if !s.HasSubject(subject, true) {
		return nil, nil, noSubject(subject)
	}
	if !permanent && !s.HasSubject(subject, false) {
		return nil, nil, softDeleted(subject)
	}
	if err := s.writable(subject); err != nil {
		return nil, nil, err
	}
	filter := Live
	if permanent {
		filter = WithDeleted
	}
	for _, one := range s.Versions(subject, filter) {
		others := func(by *Schema) bool { return by.Subject != subject }
		if slices.ContainsFunc(s.ReferencedBy(subject, one.Version, permanent), others) {
			return nil, nil, referenced(subject, one.Version)
		}
		if permanent && !one.Deleted {
			return nil, nil, notSoftDeleted(subject)
		}
		versions = append(versions, one.Version)
	}
	if !permanent {
		all := s.Versions(subject, WithDeleted)
		last := all[len(all)-1].Version // includes versions deleted earlier, because compaction retains only this record
		return versions, []Record{{Key: subjectKey(keyDeleteSubject, subject), Value: encode(deleteSubjectValue{subject, last})}}, nil
	}
	records = append(records, s.Noop())
	for _, version := range slices.Backward(versions) { // delete referencing versions before their targets
		records = append(records, s.tombstones(schemaKey(subject, version))...)
	}
	return versions, append(records, s.forget(subject)...), nil
}

// DeleteContext returns the records that delete a context, which must be empty.
func (s *Store) DeleteContext(name string) ([]Record, error) {
	if s.HasSubject(name, true) {
		return nil, newError(42211, "The specified context '%s' is not empty.", name)
	}
	return s.tombstones(contextRecord(ContextOf(name)).Key), nil
}

// ConfigChange holds the fields that a request updates. A null field is cleared.
type ConfigChange map[string]json.RawMessage

// configFields maps the fields of a change to their names in a record. Only the compatibility level
// is renamed.
var configFields = map[string]string{
	"alias": "alias", "aliasForDeks": "aliasForDeks", "normalize": "normalize", "validateFields": "validateFields", "validateNewSchemas": "validateNewSchemas",
	"validateRules": "validateRules", "compatibility": "compatibilityLevel", "compatibilityPolicy": "compatibilityPolicy", "compatibilityGroup": "compatibilityGroup",
	"defaultMetadata": "defaultMetadata", "overrideMetadata": "overrideMetadata", "defaultRuleSet": "defaultRuleSet", "overrideRuleSet": "overrideRuleSet",
}

// SetConfig returns the updated settings of a subject or context and the records that store them.
func (s *Store) SetConfig(name string, change ConfigChange) (*Config, []Record, error) {
	if err := s.writable(name); err != nil {
		return nil, nil, err
	}
	s.mu.RLock()
	old := s.configs[name]
	s.mu.RUnlock()
	fields := map[string]json.RawMessage{}
	if old != nil {
		if err := json.Unmarshal(encode(old), &fields); err != nil {
			return nil, nil, err
		}
	}
	for given, value := range change { //det:ok each entry sets a different field
		if field, ok := configFields[given]; ok {
			fields[field] = value
		}
	}
	config := configValue{}
	if err := json.Unmarshal(encode(fields), &config); err != nil {
		return nil, nil, BadRequest("%v", err)
	}
	config.Subject = name
	config.CompatibilityLevel, config.CompatibilityPolicy = strings.ToUpper(config.CompatibilityLevel), strings.ToUpper(config.CompatibilityPolicy)
	if config.CompatibilityLevel != "" && !compat.Level(config.CompatibilityLevel).Valid() {
		return nil, nil, newError(42203, "Invalid compatibility level. Valid values are none, backward, forward, full, backward_transitive, forward_transitive, and full_transitive")
	}
	for _, rules := range []*schema.RuleSet{config.DefaultRuleSet, config.OverrideRuleSet} {
		if err := CheckRules(rules); err != nil {
			return nil, nil, err
		}
	}
	return &config.Config, []Record{{Key: subjectKey(keyConfig, name), Value: encode(config)}}, nil
}

// DeleteConfig returns the settings of a subject or context and the records that delete them.
func (s *Store) DeleteConfig(name string) (*Config, []Record, error) {
	old := s.Config(name)
	if old == nil {
		return nil, nil, noSubject(name)
	}
	if err := s.writable(name); err != nil {
		return nil, nil, err
	}
	return old, s.tombstones(subjectKey(keyConfig, name)), nil
}

// SetMode returns the records that set a mode. Unless force is set, IMPORT requires that the
// subject or context has no schemas.
func (s *Store) SetMode(name string, mode Mode, force bool) ([]Record, error) {
	mode = Mode(strings.ToUpper(string(mode)))
	switch {
	case mode != "" && !mode.valid():
		return nil, newError(42204, "Invalid mode. Valid values are READWRITE, READONLY, IMPORT and FORWARD.")
	case mode == Forward && name != globalContext:
		return nil, newError(42204, "Forward mode only supported on global level")
	case !s.defaults.Mutable:
		return nil, notPermitted("Mode changes are not allowed")
	}
	var records []Record
	if mode == Import && s.ModeInScope(name) != Import && !force {
		if s.HasSubject(name, false) {
			return nil, notPermitted("Cannot import since found existing subjects")
		}
		records = append(records, s.Noop())
		for _, subject := range s.matching(name, true) {
			for _, one := range s.Versions(subject, WithDeleted) {
				if len(s.ReferencedBy(subject, one.Version, true)) > 0 {
					return nil, referenced(subject, one.Version)
				}
				records = append(records, s.tombstones(schemaKey(subject, one.Version))...)
			}
		}
		records = append(records, Record{Key: subjectKey(keyClearSubject, name), Value: encode(deleteSubjectValue{Subject: name})})
	}
	if mode == "" {
		return append(records, s.tombstones(subjectKey(keyMode, name))...), nil
	}
	return append(records, Record{Key: subjectKey(keyMode, name), Value: encode(modeValue{name, mode})}), nil
}

// DeleteMode returns the mode of a subject or context and the records that delete it. If recursive
// is set, they also delete the modes of all subjects in the context.
func (s *Store) DeleteMode(name string, recursive bool) (Mode, []Record, error) {
	old := s.Mode(name)
	if old == "" && !recursive {
		return "", nil, noSubject(name)
	}
	if !s.defaults.Mutable {
		return "", nil, notPermitted("Mode changes are not allowed")
	}
	records := s.tombstones(subjectKey(keyMode, name))
	if recursive && isContext(name) {
		s.mu.RLock()
		var below []string
		for subject := range s.modes { //det:ok sorted below
			if subject != name && !isContext(subject) && ContextOf(subject) == ContextOf(name) {
				below = append(below, subject)
			}
		}
		s.mu.RUnlock()
		slices.Sort(below)
		for _, subject := range below {
			records = append(records, s.tombstones(subjectKey(keyMode, subject))...)
		}
	}
	return old, records, nil
}
