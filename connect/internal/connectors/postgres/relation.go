package postgres

import (
	"context"
	"fmt"
	"slices"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/sdk"
)

// relation describes a table as it appears in events.
type relation struct {
	oid         uint32
	space, name string
	topic       string
	columns     []column
	key         []int                                       // columns that identify a row: the primary key or the replica identity index
	messageKey  []int                                       // columns of the record key
	constants   struct{ prefix, database, space, name any } // values that every event repeats
	keySchema   *sdk.Schema
	row         *sdk.Schema
	envelope    *sdk.Schema

	// The remaining fields apply only to changes.
	captured  bool       // the relation produces events; the signal table may not
	signals   bool       // the relation is the signal table
	generator *generator // nil if the WAL carries all columns
}

// column describes a column of a table.
type column struct {
	attribute
	dataType dataType
	shown    bool // included in values; keys always include their columns
	inKey    int  // 1-based position in the record key
	logged   bool // the WAL has the old value for a delete
	schema   *sdk.Schema
	parse    parser
	mask     func(value any) any // nil if the value is delivered as it is
	reselect bool                // an unchanged TOAST value is queried instead of replaced by the placeholder
}

func (r *relation) full() string { return r.space + "." + r.name }

// index returns the position of the named column, or -1.
func (r *relation) index(name string) int {
	return slices.IndexFunc(r.columns, func(c column) bool { return c.Name == name })
}

// indexes returns the positions of the named columns, or nil if one of them is missing.
func (r *relation) indexes(names []string) (out []int) {
	for _, n := range names {
		out = append(out, r.index(n))
	}
	if slices.Contains(out, -1) {
		return nil
	}
	return out
}

// names returns the names of the columns at the given positions.
func (r *relation) names(indexes []int) (out []string) {
	for _, i := range indexes {
		out = append(out, r.columns[i].Name)
	}
	return out
}

// newRelation builds the schemas of a table that has the given columns and key.
func (s *source) newRelation(ctx context.Context, oid uint32, space, table string, attributes []attribute, key []string) (*relation, error) {
	prefix := s.Config.Text("topic.prefix")
	r := &relation{oid: oid, space: space, name: table, topic: debezium.Topic(s.Config, space, table)}
	r.constants.prefix, r.constants.database, r.constants.space, r.constants.name = prefix, s.Config.Text("database.dbname"), space, table
	var names []string
	for _, a := range attributes {
		c := column{attribute: a, shown: s.filter.columns.Allows(r.full() + "." + a.Name)}
		var err error
		if c.dataType, err = s.types.resolve(ctx, s.queries, a.Type, a.Modifier); err != nil {
			return nil, fmt.Errorf("describe column %s of %s: %w", a.Name, r.full(), err)
		}
		if c.schema, c.parse = s.typeOf(c.dataType); a.Dimensions > 1 { // Kafka Connect arrays have a fixed depth
			c.schema, c.parse = sdk.Required(sdk.String), asText
		}
		r.columns, names = append(r.columns, c), append(names, a.Name)
	}
	r.key = r.indexes(key)
	if r.messageKey = r.indexes(s.filter.keys.Key(r.full(), names)); r.messageKey == nil {
		r.messageKey = r.key
	}
	r.keySchema = &sdk.Schema{Type: sdk.Object, Name: prefix + "." + r.full() + ".Key"}
	for at, i := range r.messageKey {
		c := &r.columns[i]
		field := sdk.Field{Name: c.Name, Schema: c.schema} // without a default, which would change the serialized key
		if c.inKey = at + 1; !c.NotNull {
			field.Schema = c.schema.AsOptional()
		}
		r.keySchema.Fields = append(r.keySchema.Fields, field)
	}
	for i := range r.columns {
		s.finishColumn(r, &r.columns[i])
	}
	s.buildSchemas(r)
	return r, nil
}

// finishColumn applies the column's mask, default and nullability to its schema in values.
func (s *source) finishColumn(r *relation, c *column) {
	schema := *c.schema
	c.schema = &schema
	c.reselect = unavailable(c.schema, "") == nil || s.reselect.column(r.full(), c.Name)
	declared := 0
	if t := c.dataType; (t.OID == 1042 || t.OID == 1043) && t.Modifier > 4 { // char(n) and varchar(n)
		declared = t.Modifier - 4
	}
	c.mask = s.masks.Apply(r.full()+"."+c.Name, c.schema, declared)
	switch {
	case !s.inventory.required(r.oid, &c.attribute), c.Generated != "" && c.inKey == 0:
		c.schema.Optional = true
	case !c.HasDefault || c.schema.Optional:
	case c.schema.Type == sdk.Array || c.schema.Type == sdk.Object: // not every format has defaults for these types
		c.schema.Optional = true
	default: // a schema registry accepts a new required field only if it has a default
		c.schema.Default = debezium.Zero(c.schema)
		if text, ok := c.constantDefault(); ok && c.mask == nil {
			if value, err := c.parse(text); err == nil && finite(value) {
				c.schema.Default = value
			}
		}
	}
}

// buildSchemas builds the schemas of a relation's rows and events from its columns.
func (s *source) buildSchemas(r *relation) {
	full := s.Config.Text("topic.prefix") + "." + r.full()
	r.row = &sdk.Schema{Type: sdk.Object, Optional: true, Name: full + ".Value"}
	for i := range r.columns {
		if c := &r.columns[i]; c.shown {
			r.row.Fields = append(r.row.Fields, sdk.Field{Name: c.Name, Schema: c.schema})
		}
	}
	r.envelope = debezium.EnvelopeSchema(full, r.row, s.sourceSchema)
}

// relax makes a required column optional. The catalog describes the table as it is today, so an
// older change can have NULL in a column that is NOT NULL.
func (s *source) relax(r *relation, c *column) {
	schema := *c.schema
	schema.Optional, schema.Default = true, nil
	c.schema = &schema
	s.buildSchemas(r)
	s.inventory.relax(r.oid, c.Name)
}

// sourceSchema returns the schema of an event's source block.
func sourceSchema() *sdk.Schema {
	text, number := sdk.Required(sdk.String), sdk.Optional(sdk.Int64)
	return debezium.SourceSchema("io.debezium.connector.postgresql.Source",
		sdk.Field{Name: "schema", Schema: text}, sdk.Field{Name: "table", Schema: text},
		sdk.Field{Name: "txId", Schema: number}, sdk.Field{Name: "lsn", Schema: number}, sdk.Field{Name: "xmin", Schema: number})
}
