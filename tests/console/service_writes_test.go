package console

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// TestServiceWrites is like TestWrites, for schemas, connectors and SQL.
func TestServiceWrites(t *testing.T) {
	peer.Heavy(t)
	n := node.Start(t, node.Options{})
	o := newColleague(t, n.Kafka, "schema.registry.url="+node.Service(t, "registry", n.Kafka),
		"connect.url="+node.Service(t, "connect", n.Kafka), "moldau.console.sql.url="+node.Service(t, "sql", n.Kafka))
	o.b.tryWrites(o.schemaCases())
	o.b.tryWrites(o.connectorCases(t.TempDir()))
	o.b.tryWrites([]writeCase{{
		name: "insert", routes: []string{"POST /sql"}, submit: "Run",
		open: func(b *tab, name string) {
			o.does(`POST /sql {"ksql":"CREATE STREAM \"NAME\" (n INT) ` +
				`WITH (KAFKA_TOPIC='NAME', PARTITIONS=1, VALUE_FORMAT='JSON');"}`)(name)
			b.visit("sql")
			b.enterSQL(fmt.Sprintf("INSERT INTO %q VALUES (1);", name), 0)
		},
		applied: func(name string) bool {
			ends, _ := o.admin.ListEndOffsets(t.Context(), name)
			return ends[name][0].Offset == 1
		},
		interfere: o.does(`POST /sql {"ksql":"DROP STREAM \"NAME\";"}`), conflict: "insert-conflict",
	}})
}

func (o colleague) schemaCases() []writeCase {
	const versions = "/registry/subjects/NAME/versions"
	record := func(fields string) string { return `{"type":"record","name":"R","fields":[` + fields + `]}` }
	register := func(schema, rest string) string {
		return fmt.Sprintf(`POST %s {"schema":%q%s}`, versions, schema, rest)
	}
	optional := func(name string) string { return `{"name":"` + name + `","type":"int","default":0}` }
	const id = `{"name":"id","type":"Id"}`
	const references = `,"references":[{"name":"Id","subject":"id","version":1}]`
	o.does(register(`{"type":"fixed","name":"Id","size":4}`, ""))("id")
	first := o.does(register(record(id), references))
	other := o.does(register(record(id+","+optional("theirs")), references))
	return []writeCase{{
		name: "create schema", routes: []string{"POST /registry/subjects/{subject}/versions"}, submit: "Register",
		open:    o.opens(o.does(), "schemas", "Create schema", "Subject", "NAME", "Schema", record(optional("mine"))),
		applied: o.finds(versions+"/latest", "mine"), interfere: first, conflict: "already exists",
	}, {
		name: "new version", routes: []string{"POST /registry/subjects/{subject}/versions"}, submit: "Register",
		open:    o.opens(first, "schemas/NAME", "Create new version", "Schema", record(id+","+optional("mine"))),
		applied: o.finds(versions+"/latest", "mine"), interfere: other, conflict: "1, 2",
	}, {
		name: "delete version", routes: []string{"DELETE /registry/subjects/{subject}/versions/{version}"},
		submit: "Delete version", open: o.opens(first, "schemas/NAME", "Delete version", "Type", "NAME"),
		applied: o.misses(versions, "[1"), interfere: other,
	}, {
		name: "delete subject", routes: []string{"DELETE /registry/subjects/{subject}"}, submit: "Delete subject",
		open:    o.opens(first, "schemas/NAME", "Delete subject", "Type", "NAME"),
		applied: o.misses(versions, "[1"), interfere: other, conflict: "1, 2",
	}}
}

func (o colleague) connectorCases(dir string) []writeCase {
	const path = "/connect/connectors/NAME"
	config := fmt.Sprintf(`{"connector.class":"file-sink","topics":"NAME","file":%q,`+
		`"value.converter":"org.apache.kafka.connect.storage.StringConverter"`, filepath.Join(dir, "NAME"))
	create := `POST /connect/connectors {"name":"NAME","initial_state":"STOPPED","config":` + config + `}}`
	setOffset := func(offset string) string {
		return "PATCH " + path + `/offsets {"offsets":[{"partition":{"kafka_topic":"NAME","kafka_partition":0},` +
			`"offset":{"kafka_offset":` + offset + `}}]}`
	}
	stopped, advanced := o.does(createTopic, create), o.does(createTopic, addRecord, create, setOffset("1"))
	filled := func(name string) {
		o.does(createTopic, addRecord, create)(name)
		o.awaitRecord(name)
	}
	edit, advance := o.does("PATCH "+path+`/config {"tasks.max":"7"}`), o.does(setOffset("7"))
	asJSON := func(open func(*tab, string), text string) func(*tab, string) {
		return func(b *tab, name string) {
			open(b, name)
			b.click("Edit as JSON")
			b.fill("Name", name)
			b.fill("Configuration", strings.ReplaceAll(text, "NAME", name))
			b.see("The configuration is valid.")
		}
	}
	deleted := func(name string) {
		advanced(name)
		o.does("DELETE " + path)(name)
	}
	creating := asJSON(o.opens(deleted, "connectors", "Create connector"), config+`,"tasks.max":"2"}`)
	return []writeCase{{
		name: "create connector", routes: []string{"POST /connect/connectors"}, submit: "Create", open: creating,
		applied: o.finds(path+"/config", `"tasks.max":"2"`), interfere: o.does(create), conflict: "already exists",
	}, {
		name: "start over", submit: "Start",
		routes: []string{"DELETE /connect/connectors/{name}/offsets", "PUT /connect/connectors/{name}/resume"},
		open: func(b *tab, name string) {
			creating(b, name)
			b.click("Create")
			b.see("An earlier connector with this name has left offsets.")
			b.fill("Start", "beginning")
			b.screenshot("old-offsets")
		},
		applied: func(name string) bool {
			written, _ := os.ReadFile(filepath.Join(dir, name)) // the sink creates the file
			return string(written) == "v\n"
		},
		interfere: edit,
	}, {
		name: "edit connector", routes: []string{"PATCH /connect/connectors/{name}/config"}, submit: "Save",
		open: asJSON(o.opens(stopped, "connectors/NAME", "Edit configuration"),
			config+`,"tasks.max":"2","unset":null}`),
		applied: func(name string) bool {
			return o.finds(path+"/config", `"tasks.max":"2"`)(name) && o.misses(path+"/config", "unset")(name)
		},
		interfere: edit, conflict: "tasks.max",
	}, {
		name: "delete connector", routes: []string{"DELETE /connect/connectors/{name}"}, submit: "Delete connector",
		open:    o.opens(stopped, "connectors/NAME", "Delete connector", "Type", "NAME"),
		applied: o.misses(path+"/config", "file-sink"), interfere: edit, conflict: "tasks.max",
	}, {
		name: "reset connector", routes: []string{"DELETE /connect/connectors/{name}/offsets"}, submit: "Reset offsets",
		open:    o.opens(advanced, "connectors/NAME", "Reset offsets", "Type", "NAME"),
		applied: o.misses(path+"/offsets", "kafka_offset"), interfere: advance, conflict: "offset 7",
	}, {
		name: "set offset", routes: []string{"PATCH /connect/connectors/{name}/offsets"}, submit: "Set offset",
		open:    o.opens(filled, "connectors/NAME", "Set offset", "Partition", "0", "Next offset", "1"),
		applied: o.finds(path+"/offsets", `"kafka_offset":1`), interfere: advance, conflict: "offset 7",
	}, o.repeatable(
		writeCase{name: "restart", routes: []string{"POST /connect/connectors/{name}/restart"}, submit: "Restart"},
		stopped, "connectors/NAME", "restarted connector", edit),
	}
}
