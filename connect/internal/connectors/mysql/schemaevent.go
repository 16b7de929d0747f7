package mysql

import (
	"fmt"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/ddl"
	"github.com/moldau/moldau/connect/sdk"
)

// changeSchemas holds the schemas of the events on the schema change topic.
type changeSchemas struct{ key, value, change, table, column *sdk.Schema }

func newChangeSchemas(flavor string, source *sdk.Schema) *changeSchemas {
	object := func(name string, fields ...any) *sdk.Schema {
		s := debezium.Named(sdk.Object, "io.debezium.connector."+name)
		for i := 0; i < len(fields); i += 2 {
			s.Fields = append(s.Fields, sdk.Field{Name: fields[i].(string), Schema: fields[i+1].(*sdk.Schema)})
		}
		return s
	}
	list := func(of *sdk.Schema) *sdk.Schema { return &sdk.Schema{Type: sdk.Array, Elem: of} }
	text, number := sdk.Required(sdk.String), sdk.Required(sdk.Int32)
	anyText, anyNumber, flag, names := text.AsOptional(), number.AsOptional(), sdk.Optional(sdk.Boolean), list(text).AsOptional()
	c := &changeSchemas{key: object(flavor+".SchemaChangeKey", "databaseName", text)}
	c.column = object("schema.Column", "name", text, "jdbcType", number, "nativeType", anyNumber, "typeName", text, "typeExpression", anyText, "charsetName", anyText,
		"length", anyNumber, "scale", anyNumber, "position", number, "optional", flag, "autoIncremented", flag, "generated", flag, "comment", anyText,
		"defaultValueExpression", anyText, "enumValues", names)
	c.table = object("schema.Table", "defaultCharsetName", anyText, "primaryKeyColumnNames", names, "columns", list(c.column), "comment", anyText).AsOptional()
	c.change = object("schema.Change", "type", text, "id", text, "table", c.table)
	c.value = object(flavor+".SchemaChangeValue", "source", source, "ts_ms", sdk.Required(sdk.Int64), "databaseName", anyText, "schemaName", anyText, "ddl", anyText, "tableChanges", list(c.change))
	return c
}

// schemaEvent returns a record for the schema change topic. kind is CREATE, ALTER or DROP if the
// event describes a table, and t is that table's definition or nil.
func (s *source) schemaEvent(from *origin, name ddl.Name, statement, kind string, t *ddl.Table) sdk.Record {
	c, changes := s.changeSchemas, []any{}
	if kind != "" {
		change := sdk.NewStruct(c.change).Set("type", kind).Set("id", `"`+name.Database+`"."`+name.Table+`"`)
		if t != nil {
			change.Set("table", c.describe(t))
		}
		changes = append(changes, change)
	}
	source := *from
	statement = displayed(statement)
	value := &sdk.Struct{Schema: c.value, Values: []any{&sdk.Struct{Schema: s.sourceSchema, Values: source[:]}, s.now[0], name.Database, nil, statement, changes}}
	return sdk.Record{
		Topic: debezium.Topic(s.Config),
		Key:   sdk.Data{Schema: c.key, Value: &sdk.Struct{Schema: c.key, Values: []any{name.Database}}}, Value: sdk.Data{Schema: c.value, Value: value},
	}
}

// displayed makes a part of a statement valid text. MariaDB prints the default of a binary column as raw bytes, which
// no converter can write as a string.
func displayed(text string) string { return strings.ToValidUTF8(text, "\ufffd") }

// announceStep emits the event for a step of a statement in the binlog.
func (s *source) announceStep(step *ddl.Step, statement string) {
	name := step.Name
	if s.changeSchemas == nil || !s.filter.captures(name) && (step.Op != ddl.Rename || !s.filter.captures(step.From)) {
		return
	}
	t, _ := s.history.lookup(name)
	table, kind := any(name.Table), "ALTER"
	switch {
	case name.Table == "" || step.IndexOnly:
		table, kind = "", ""
	case step.Op == ddl.Create:
		kind = "CREATE"
	case step.Op == ddl.Drop:
		kind, statement = "DROP", "DROP TABLE "+name.Quoted()
	}
	s.log.out = append(s.log.out, s.schemaEvent(s.logOrigin(name.Database, table), name, statement, kind, t))
}

// announceCatalog returns the events that recreate the captured databases and tables.
func (s *source) announceCatalog(catalog []object) (out []sdk.Record) {
	add := func(name ddl.Name, statement, kind string, t *ddl.Table) {
		var table any
		if name.Table != "" {
			table = name.Table
		}
		out = append(out, s.schemaEvent(s.snapshotOrigin(name.Database, table, "true"), name, statement, kind, t))
	}
	add(ddl.Name{}, fmt.Sprintf("SET character_set_server=%s, collation_server=%s", s.server.variables["character_set_server"], s.server.variables["collation_server"]), "", nil)
	for _, o := range catalog {
		if o.name.Table != "" {
			add(o.name, "DROP TABLE IF EXISTS "+o.name.Quoted(), "DROP", nil)
		}
	}
	for i, o := range catalog {
		switch database := ddl.Quote(o.name.Database); {
		case o.name.Table != "":
			add(o.name, o.statement, "CREATE", o.definition)
		case i+1 < len(catalog) && catalog[i+1].name.Table != "":
			for _, statement := range []string{"DROP DATABASE IF EXISTS " + database, o.statement, "USE " + database} {
				add(o.name, statement, "", nil)
			}
		}
	}
	return out
}

func (c *changeSchemas) describe(t *ddl.Table) *sdk.Struct {
	key, columns := []any{}, []any{}
	for _, i := range t.Key() {
		key = append(key, t.Columns[i].Name)
	}
	for i := range t.Columns {
		columns = append(columns, c.describeColumn(&t.Columns[i]).Set("position", int32(i+1)))
	}
	return &sdk.Struct{Schema: c.table, Values: []any{t.Charset, key, columns, nil}}
}

func (c *changeSchemas) describeColumn(d *ddl.Column) *sdk.Struct {
	typeName := d.Type
	if d.Unsigned {
		typeName += " UNSIGNED"
	}
	if d.Zerofill {
		typeName += " ZEROFILL"
	}
	out := sdk.NewStruct(c.column).Set("name", d.Name).Set("jdbcType", jdbcType(d)).Set("typeName", typeName).Set("typeExpression", typeName).
		Set("optional", !d.NotNull).Set("autoIncremented", d.AutoIncrement).Set("generated", d.AutoIncrement)
	if d.Charset != "" {
		out.Set("charsetName", d.Charset)
	}
	for i, field := range []string{"length", "scale"}[:min(2, len(d.Size))] {
		out.Set(field, int32(d.Size[i]))
	}
	if d.Labels != nil {
		var values []any
		for _, label := range d.Labels {
			values = append(values, "'"+strings.ReplaceAll(displayed(label), "'", "''")+"'")
		}
		if out.Set("enumValues", values).Set("length", int32(1)); d.Type == "SET" {
			out.Set("length", int32(2*len(values)-1))
		}
	}
	switch value := d.Default; {
	case value == nil:
	case value.Kind == ddl.Text:
		out.Set("defaultValueExpression", strings.ReplaceAll(displayed(value.Value), "'", "''"))
	case value.Kind == ddl.Binary && d.Type == "BIT":
		var n uint64
		_, _ = fmt.Sscanf(value.Value, "%x", &n) // written by package ddl
		out.Set("defaultValueExpression", fmt.Sprintf("%b", n))
	case value.Kind == ddl.Computed && familyOf(d) == dates:
		out.Set("defaultValueExpression", "1970-01-01 00:00:00")
	}
	return out
}

// jdbcType returns the constant in java.sql.Types that Debezium reports for a column.
func jdbcType(c *ddl.Column) int32 {
	const varchar, blob, other = 12, 2004, 1111
	code, ok := map[string]int32{
		"BIT": -7, "BIGINT": -5, "VARBINARY": -3, "BINARY": -2, "CHAR": 1, "ENUM": 1, "SET": 1, "DECIMAL": 3, "MEDIUMINT": 4, "INT": 4, "YEAR": 4,
		"TINYINT": 5, "SMALLINT": 5, "FLOAT": 6, "DOUBLE": 8, "DATE": 91, "TIME": 92, "DATETIME": 93, "TIMESTAMP": 2014,
	}[c.Type]
	switch f := familyOf(c); {
	case ok:
		return code
	case f == texts, f == addresses:
		return varchar
	case f == binaries:
		return blob
	}
	return other
}
