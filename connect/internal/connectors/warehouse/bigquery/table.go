package bigquery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// BigQuery's limits for tables.
const (
	columnsMax     = 10_000
	columnNameMax  = 300
	tableNameMax   = 1024
	keyColumnsMax  = 16
	fractionDigits = 6
)

// object is a JSON object of the REST API. A table's schema is kept in this form, because an update
// must repeat the attributes that the connector does not know, such as policy tags.
type object = map[string]any

// resource is the part of a table resource that the connector reads.
type resource struct {
	Etag, CreationTime, ExpirationTime string
	Schema                             struct{ Fields []any }
	TableConstraints                   struct{ PrimaryKey struct{ Columns []string } }
}

// store implements tabular.Store.
type store struct {
	*api
	config *sdk.Config
}

func (s store) Describe(ctx context.Context, table string) (*tabular.Layout, error) {
	r := &resource{}
	err := s.call(ctx, http.MethodGet, s.path(table), nil, nil, r)
	switch e := hosted.AsError(err); {
	case e.Status == http.StatusNotFound && e.Code == "notFound":
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("cannot read table %s: %w", table, err)
	case r.CreationTime == "":
		return nil, sdk.Retriable(fmt.Errorf("the response for table %s does not describe a table", table))
	}
	l := layoutOf(r.Schema.Fields)
	l.Keys, l.Native = r.TableConstraints.PrimaryKey.Columns, r
	return l, nil
}

func layoutOf(fields []any) *tabular.Layout {
	l := &tabular.Layout{}
	for _, f := range fields {
		field, _ := f.(object)
		l.Columns = append(l.Columns, columnOf(field))
	}
	return l
}

func columnOf(field object) tabular.Column {
	text := func(name string) string { s, _ := field[name].(string); return s }
	number := func(name string) int { n, _ := strconv.Atoi(text(name)); return n }
	c := tabular.Column{
		Name: text("name"), Type: text("type"), Required: text("mode") == "REQUIRED", Repeated: text("mode") == "REPEATED",
		HasDefault: text("defaultValueExpression") != "", Length: number("maxLength"), Scale: fractionDigits,
	}
	switch c.Type {
	case "BOOLEAN", "BOOL":
		c.Kind = tabular.Bool
	case "INTEGER", "INT64":
		c.Kind = tabular.Int
	case "FLOAT", "FLOAT64":
		c.Kind = tabular.Float
	case "NUMERIC":
		c.Kind, c.Precision, c.Scale = tabular.Decimal, 38, 9
	case "BIGNUMERIC":
		c.Kind, c.Precision, c.Scale = tabular.Decimal, 76, 38
	case "STRING", "GEOGRAPHY", "INTERVAL":
		c.Kind, c.Characters = tabular.String, true
	case "BYTES":
		c.Kind = tabular.Bytes
	case "DATE":
		c.Kind = tabular.Date
	case "TIME":
		c.Kind = tabular.Time
	case "TIMESTAMP", "DATETIME":
		c.Kind = tabular.Timestamp
	case "JSON":
		c.Kind = tabular.JSON
	case "RECORD", "STRUCT":
		inner, _ := field["fields"].([]any)
		c.Kind, c.Fields = tabular.Record, layoutOf(inner)
	}
	if c.Kind == tabular.Decimal && number("precision") > 0 {
		c.Precision, c.Scale = number("precision"), number("scale")
	}
	if sanitize(c.Name) != c.Name { // a Protobuf field cannot have this name
		c.Kind = tabular.Unsupported
	}
	return c
}

// fieldsOf returns the schema for a layout. existing holds the schema of its leading columns.
func fieldsOf(l *tabular.Layout, existing []any) []any {
	fields := make([]any, len(l.Columns))
	for i, c := range l.Columns {
		field := object{"name": c.Name, "type": c.Type}
		if i < len(existing) {
			old, _ := existing[i].(object)
			maps.Copy(field, old)
		}
		switch field["mode"] = "NULLABLE"; {
		case c.Repeated:
			field["mode"] = "REPEATED"
		case c.Required:
			field["mode"] = "REQUIRED"
		}
		if c.Kind == tabular.Record {
			inner, _ := field["fields"].([]any)
			field["fields"] = fieldsOf(c.Fields, inner)
		}
		fields[i] = field
	}
	return fields
}

func (s store) Create(ctx context.Context, table string, l *tabular.Layout) error {
	if len(l.Keys) > keyColumnsMax {
		return tabular.Invalid("the key has %d fields, but the limit is %d", len(l.Keys), keyColumnsMax)
	}
	definition := object{}
	clustering := s.config.List("clusteringPartitionFieldNames")
	if len(l.Keys) > 0 {
		definition["tableConstraints"] = object{"primaryKey": object{"columns": l.Keys}}
		if len(clustering) == 0 {
			clustering = clusteringKeys(l)
		}
	}
	if len(clustering) > 0 {
		definition["clustering"] = object{"fields": clustering}
	}
	field, expiration := s.config.Text("timestampPartitionFieldName"), s.config.Text("partitionExpirationMs")
	if size := strings.ToUpper(s.config.Lower("timePartitioningType")); size != "NONE" && (len(l.Keys) == 0 || field != "") {
		partitioning := object{"type": size, "field": field, "expirationMs": expiration}
		maps.DeleteFunc(partitioning, func(_ string, value any) bool { return value == "" })
		definition["timePartitioning"] = partitioning
	}
	return s.createTable(ctx, table, l, definition)
}

// clusteringKeys returns the first key columns by which BigQuery can cluster.
func clusteringKeys(l *tabular.Layout) []string {
	keys := slices.DeleteFunc(slices.Clone(l.Keys), func(key string) bool {
		kind := l.Columns[l.Find(key)].Kind
		return kind == tabular.Bytes || kind == tabular.Float || kind == tabular.Time
	})
	return keys[:min(len(keys), clusteringMax)]
}

// createTable creates a table, unless it exists. definition holds its optional attributes.
func (a *api) createTable(ctx context.Context, table string, l *tabular.Layout, definition object) error {
	dataset, name, _ := strings.Cut(table, ".")
	definition["tableReference"] = object{"projectId": a.project, "datasetId": dataset, "tableId": name}
	definition["schema"] = object{"fields": fieldsOf(l, nil)}
	err := a.call(ctx, http.MethodPost, strings.TrimSuffix(a.path(table), "/"+name), nil, definition, new(resource))
	if hosted.AsError(err).Status == http.StatusConflict {
		return nil
	}
	return err
}

func (s store) Alter(ctx context.Context, table string, from, to *tabular.Layout) error {
	old := from.Native.(*resource)
	err := s.call(ctx, http.MethodPatch, s.path(table), http.Header{"If-Match": {old.Etag}}, object{"schema": object{"fields": fieldsOf(to, old.Schema.Fields)}}, new(resource))
	if hosted.AsError(err).Status == http.StatusPreconditionFailed {
		return nil
	}
	return err
}

// sanitize returns a name that has only letters, digits and underscores, and does not start with a
// digit.
func sanitize(name string) string {
	name = strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' {
			return r
		}
		return '_'
	}, name)
	if name == "" || name[0] <= '9' {
		return "_" + name
	}
	return name
}

// reservedPrefixes lists the prefixes that BigQuery forbids for column names.
var reservedPrefixes = [...]string{"_TABLE_", "_FILE_", "_PARTITION", "_ROW_TIMESTAMP", "__ROOT__", "_COLIDENTIFIER", "_CHANGE_TYPE", "_CHANGE_SEQUENCE_NUMBER", "_CHANGE_TIMESTAMP"}

func newMapping(c *sdk.Config) tabular.Mapping {
	sanitizes := c.Bool("sanitizeFieldNames")
	return tabular.Mapping{
		Nested: true, ColumnsMax: columnsMax, IgnoreUnknown: c.Bool("ignoreUnknownFields"),
		KeepRequired: !c.Bool("allBQFieldsNullable") && !c.Bool("upsertEnabled"), // a delete has only the key
		Declare:      func(column *tabular.Column, s *sdk.Schema) { column.Type = typeOf(c, column.Kind, s) },
		Name: func(field string) (string, error) {
			name := sanitize(field)
			switch {
			case name != field && !sanitizes:
				return "", fmt.Errorf("%.100q is not a valid column name: set sanitizeFieldNames=true", field)
			case len(name) > columnNameMax:
				return "", fmt.Errorf("the name of field %.100q is longer than %d characters", field, columnNameMax)
			case name[0] == '_' && slices.ContainsFunc(reservedPrefixes[:], func(p string) bool { return strings.HasPrefix(strings.ToUpper(name), p) }):
				return "", fmt.Errorf("BigQuery reserves the name %s: rename the field with the ReplaceField transform", name)
			}
			return name, nil
		},
	}
}

// typeOf returns the type of a new column.
func typeOf(c *sdk.Config, kind tabular.Kind, s *sdk.Schema) string {
	switch {
	case s.Name == tabular.VariableDecimal:
		return strings.ToUpper(c.Lower("variableScaleDecimalHandlingMode"))
	case kind == tabular.Decimal:
		return strings.ToUpper(c.Lower("decimalHandlingMode"))
	case s.Name == tabular.DebeziumTimestamp && c.Bool("convertDebeziumTimestampToInteger"):
		return "INTEGER"
	}
	return [...]string{
		tabular.Bool: "BOOLEAN", tabular.Int: "INTEGER", tabular.Float: "FLOAT", tabular.String: "STRING", tabular.Bytes: "BYTES", tabular.Date: "DATE",
		tabular.Time: "TIME", tabular.Timestamp: "TIMESTAMP", tabular.JSON: "JSON", tabular.Record: "RECORD",
	}[kind]
}

// tableFor returns the table for a topic. A transform can select the dataset with a topic of the
// form dataset:table.
func (s *sink) tableFor(topic string) (string, error) {
	dataset, name, qualified := strings.Cut(cmp.Or(s.tableMap[topic], topic), ":")
	if !qualified {
		dataset, name = s.api.dataset, dataset
	}
	if name = strings.ReplaceAll(name, ".", "_"); s.sanitizeTopics {
		name = sanitize(name)
	}
	plain := func(name string) bool { return name != "" && sanitize("_"+name) == "_"+name }
	if !plain(dataset) || !plain(strings.ReplaceAll(name, "-", "_")) || len(name) > tableNameMax {
		return "", tabular.Invalid("%.200q is not a valid table name: set sanitizeTopics=true, or use topic2TableMap", topic)
	}
	if table := dataset + "." + name; table != s.journal.table {
		return table, nil
	}
	return "", errors.New("topic " + topic + " maps to the journal table: change journalTable")
}
