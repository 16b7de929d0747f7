package mysql

import (
	"slices"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/ddl"
	"github.com/moldau/moldau/connect/sdk"
)

// restart is like start after a lost history. The tables that the server no longer has remain in the history until
// their truncate events, so that a kill does not skip those.
func (s *source) restart() error {
	former := newHistory(s.history.prefix)
	former.restore(s.Offsets(), s.at, nil)
	err := s.start()
	if err != nil || !s.coverage.Truncates() {
		return err
	}
	s.snapshot.truncates = true
	for _, name := range former.names() {
		t, _ := former.lookup(name)
		_, exists := s.history.lookup(name)
		if exists || t == nil || name.Table == "" || !s.snapshots(name) {
			continue
		}
		if s.filter.captures(name) && isMissing(s.probe(name)) {
			s.history.reset(name, t, s.at)
			s.snapshot.removed = append(s.snapshot.removed, name)
		}
	}
	return nil
}

// appendTruncates appends the truncate events for the tables of a lost history.
func (p *snapshot) appendTruncates(out []sdk.Record) []sdk.Record {
	definitions := map[ddl.Name]*ddl.Table{}
	for _, name := range p.history.names() {
		definitions[name], _ = p.history.lookup(name)
	}
	for _, o := range p.catalog {
		definitions[o.name] = o.definition
	}
	for _, name := range slices.Concat(p.removed, p.tables) {
		if t := definitions[name]; t != nil && p.override(name) == "" {
			out = append(out, p.ownTruncate(p.newRelation(name, t)))
		}
	}
	for _, name := range p.removed {
		p.history.forget(name)
	}
	p.truncates, p.removed = false, nil
	return out
}

// replace returns the truncate events for the topics that have the rows of an earlier snapshot, as after a reset of the
// offsets. They precede the first offset, so a kill repeats them.
func (p *snapshot) replace() (out []sdk.Record, err error) {
	if !p.replaces {
		return nil, nil
	}
	p.replaces = false
	for _, o := range p.catalog {
		_, remains := slices.BinarySearchFunc(p.tables, o.name, ddl.Name.Compare)
		if !remains || p.override(o.name) != "" || p.awaitsStream(o.name, o.definition) {
			continue
		}
		if p.resumed != nil && p.filter.recordKey(o.name, o.definition) != nil {
			continue
		}
		out, err = p.appendReplacement(out, p.newRelation(o.name, o.definition))
		if err != nil {
			return nil, err
		}
	}
	if p.resumed != nil {
		return out, nil
	}
	all, err := p.server.listTables(func(ddl.Name) bool { return true }) // the topic of an excluded a$b ends in a_b
	if err != nil {
		return nil, err
	}
	present := map[string]bool{}
	for _, o := range all {
		present[p.topic(o.name)] = true
	}
	return debezium.AppendRemoved(p.life, p.Task, out, present, func(database, table string) ([]sdk.Record, error) {
		name := p.server.name(database, table)
		if !p.filter.captures(name) || !isMissing(p.probe(name)) {
			return nil, nil
		}
		return []sdk.Record{p.ownTruncate(p.newRelation(name, &ddl.Table{}))}, nil
	})
}

// appendReplacement appends a truncate event if the topic of a table has records.
func (s *source) appendReplacement(out []sdk.Record, r *relation) ([]sdk.Record, error) {
	return debezium.AppendReplacement(s.life, s.Task, out, r.topic, func() ([]sdk.Record, error) {
		return []sdk.Record{s.ownTruncate(r)}, nil
	})
}

// awaitsStream reports whether a table has no key, and the transaction may see changes that the stream would repeat.
func (p *snapshot) awaitsStream(name ddl.Name, t *ddl.Table) bool {
	overlaps := streams(p.Config) && (p.unlocked || p.resumed != nil)
	return overlaps && p.filter.recordKey(name, t) == nil && p.override(name) == "" && p.coverage.Truncates()
}

// mayLackKey reports whether the records of a table have no key, or its definition is not known.
func (s *source) mayLackKey(name ddl.Name) bool {
	t, _ := s.history.lookup(name)
	return t == nil || s.filter.recordKey(name, t) == nil
}
