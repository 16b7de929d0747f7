package mysql

import (
	"testing"

	"github.com/moldau/moldau/connect/internal/connectors/mysql/ddl"
	"github.com/moldau/moldau/connect/sdk"
)

// The default of a binary column must not make the schema change event unwritable.
func TestSchemaEventWithBinaryDefault(t *testing.T) {
	config, _ := sdk.NewConfig(Source().Config, map[string]string{"topic.prefix": "db"})
	s := &source{Task: &sdk.Task{Config: config}, sourceSchema: sourceSchema("mysql")}
	s.changeSchemas = newChangeSchemas("mysql", s.sourceSchema)
	table := &ddl.Table{Columns: []ddl.Column{{Name: "b", Default: &ddl.Default{Kind: ddl.Text, Value: "\xff"}}}}
	const statement = "CREATE TABLE t (b BINARY(1) DEFAULT '\xff')"
	event := s.schemaEvent(new(origin), ddl.Name{Table: "t"}, statement, "CREATE", table)
	for _, field := range []string{"ddl", "tableChanges"} {
		value := sdk.Data{Value: sdk.Plain(event.Value.Value.(*sdk.Struct).Get(field))}
		if _, err := (sdk.JSON{}).Append(nil, value); err != nil {
			t.Errorf("%s: %v", field, err)
		}
	}
}
