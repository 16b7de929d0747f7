package ksqltest

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/java/lang"
	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/parser"
)

// registerSchemas registers the schemas of a case before its statements run.
//
// Some cases refer to the ids that ksqlDB's runner happens to assign. That runner registers the
// schemas of the listed topics and of the declared columns topic by topic, in the iteration order
// of a Java HashMap. A rehearsal of the declarations yields those schemas.
func (r *trial) registerSchemas(pieces []parser.Piece) error {
	if !slices.ContainsFunc(pieces, func(p parser.Piece) bool { return strings.Contains(strings.ToUpper(p.Text), "_SCHEMA_ID") }) {
		return RegisterSchemas(r.registry, r.Topics)
	}
	rehearsal := r.newTrial(true, r.env.Revision)
	if err := RegisterSchemas(rehearsal.registry, r.Topics); err != nil {
		return err
	}
	for _, piece := range pieces {
		switch stmt, _, _ := piece.Parse(parser.Options{}); stmt.(type) {
		case *ast.CreateSource, *ast.CreateType:
			_ = rehearsal.execute(piece) // the real run reports the error
		}
	}
	fixed := slices.Clone(r.Topics)
	for i := range fixed {
		if fixed[i].KeySchemaID == 0 {
			fixed[i].KeySchema = nil
		}
		if fixed[i].ValueSchemaID == 0 {
			fixed[i].ValueSchema = nil
		}
	}
	if err := RegisterSchemas(r.registry, fixed); err != nil {
		return err
	}
	topics := slices.Sorted(maps.Keys(rehearsal.partitions))
	slices.SortStableFunc(topics, func(a, b string) int { return cmp.Compare(javaBucket(a), javaBucket(b)) })
	for _, topic := range topics {
		for _, subject := range []string{format.Subject(topic, true), format.Subject(topic, false)} {
			s, missing := rehearsal.registry.Latest(subject)
			if _, absent := r.registry.Latest(subject); missing != nil || absent == nil {
				continue
			}
			s.ID = 0
			if _, err := r.registry.Register(subject, s); err != nil {
				return err
			}
		}
	}
	return nil
}

// javaBucket returns the position of a string in a Java HashMap with the default capacity.
func javaBucket(s string) uint32 {
	hash := uint32(lang.Hash(s))
	return (hash ^ hash>>16) % 16
}
