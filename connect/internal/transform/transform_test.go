package transform_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/transform"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/java/regex"
)

// text formats a record on one line.
func text(t *testing.T, r *sdk.Record) string {
	t.Helper()
	part := func(d sdk.Data) string {
		b, err := sdk.JSON{TimesAsText: true}.Append(nil, d)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	out := r.Topic + " " + part(r.Key) + " " + part(r.Value)
	for _, h := range r.Headers {
		out += " " + h.Name + "=" + part(h.Data)
	}
	return out
}

func record(schema bool) *sdk.Record {
	value := map[string]any{"id": int64(7), "name": "Ana", "at": "2024-02-29", "in": map[string]any{"a": int64(1)}}
	r := &sdk.Record{Topic: "db.orders", Partition: 3, Offset: 9, Time: time.Date(2024, 3, 1, 0, 0, 0, 0, time.UTC), Value: sdk.Data{Value: value}, Key: sdk.Data{Value: "k", Schema: sdk.Required(sdk.String)}}
	if schema {
		r.Value.Schema, r.Value.Value = sdk.Infer(value)
	}
	return r
}

// TestTransforms checks that each Kafka Connect transform treats values with and without a schema
// alike.
func TestTransforms(t *testing.T) {
	for _, c := range []struct{ name, keys, want string }{
		{"Cast$Value", "spec=id:string", `db.orders "k" {"at":"2024-02-29","id":"7","in":{"a":1},"name":"Ana"}`},
		{"ExtractField$Value", "field=name", `db.orders "k" "Ana"`},
		{"ExtractField$Value", "field=in.a|field.syntax.version=V2", `db.orders "k" 1`},
		{"Filter", "", `dropped`},
		{"Flatten$Value", "delimiter=_", `db.orders "k" {"at":"2024-02-29","id":7,"in_a":1,"name":"Ana"}`},
		{"HeaderFrom$Value", "fields=name,id|headers=n,i|operation=move", `db.orders "k" {"at":"2024-02-29","in":{"a":1}} n="Ana" i=7`},
		{"HoistField$Value", "field=all", `db.orders "k" {"all":{"at":"2024-02-29","id":7,"in":{"a":1},"name":"Ana"}}`},
		{"HoistField$Key", "field=key", `db.orders {"key":"k"} {"at":"2024-02-29","id":7,"in":{"a":1},"name":"Ana"}`},
		{"InsertField$Value", "topic.field=zt|offset.field=zz!", `db.orders "k" {"at":"2024-02-29","id":7,"in":{"a":1},"name":"Ana","zt":"db.orders","zz":9}`},
		{"InsertHeader", "header=h|value.literal=v", `db.orders "k" {"at":"2024-02-29","id":7,"in":{"a":1},"name":"Ana"} h="v"`},
		{"MaskField$Value", "fields=name,id", `db.orders "k" {"at":"2024-02-29","id":0,"in":{"a":1},"name":""}`},
		{"MaskField$Value", "fields=name|replacement=***", `db.orders "k" {"at":"2024-02-29","id":7,"in":{"a":1},"name":"***"}`},
		{"RegexRouter", `regex=(\w+)\.(.*)|replacement=$2_$1x`, `orders_dbx "k" {"at":"2024-02-29","id":7,"in":{"a":1},"name":"Ana"}`},
		{"RegexRouter", `regex=(?!_)\p{Alpha}+\.(.*)|replacement=$1`, `orders "k" {"at":"2024-02-29","id":7,"in":{"a":1},"name":"Ana"}`},
		{"ReplaceField$Value", "exclude=in|renames=name:who", `db.orders "k" {"at":"2024-02-29","id":7,"who":"Ana"}`},
		{"TimestampConverter$Value", "field=at|target.type=unix|format=yyyy-MM-dd|unix.precision=seconds", `db.orders "k" {"at":1709164800,"id":7,"in":{"a":1},"name":"Ana"}`},
		{"TimestampRouter", "timestamp.format=yyyyMM", `db.orders-202403 "k" {"at":"2024-02-29","id":7,"in":{"a":1},"name":"Ana"}`},
		{"ValueToKey", "fields=id", `db.orders {"id":7} {"at":"2024-02-29","id":7,"in":{"a":1},"name":"Ana"}`},
	} {
		for _, schema := range []bool{false, true} {
			config := map[string]string{"transforms": "x", "transforms.x.type": "org.apache.kafka.connect.transforms." + c.name}
			for _, one := range strings.Split(c.keys, "|") {
				if name, value, ok := strings.Cut(one, "="); ok {
					config["transforms.x."+name] = value
				}
			}
			chain, wrong := transform.Compile(config)
			if len(wrong) > 0 {
				t.Fatal(c.name, wrong)
			}
			r := record(schema)
			keep, err := chain.Apply(r)
			got := "dropped"
			if keep {
				got = text(t, r)
			}
			if err != nil || sorted(got) != sorted(c.want) {
				t.Errorf("%s %s, schema %v:\ngot  %s, %v\nwant %s", c.name, c.keys, schema, got, err, c.want)
			}
		}
	}
}

// sorted sorts fields so that their order, which a struct takes from its schema, does not matter.
func sorted(s string) string {
	parts := strings.FieldsFunc(s, func(r rune) bool { return strings.ContainsRune("{},", r) })
	for i := range parts {
		for j := range i {
			if parts[i] < parts[j] {
				parts[i], parts[j] = parts[j], parts[i]
			}
		}
	}
	return fmt.Sprint(parts)
}

// TestUnwrap checks how Debezium events are unwrapped.
func TestUnwrap(t *testing.T) {
	event := func(op string, before, after any) *sdk.Record {
		s, v := sdk.Infer(map[string]any{"op": op, "before": before, "after": after, "source": map[string]any{"table": "t", "lsn": int64(5)}})
		return &sdk.Record{Topic: "p.t", Value: sdk.Data{Schema: s, Value: v}}
	}
	row := map[string]any{"id": int64(1)}
	for _, c := range []struct{ keys, insert, deletion, tombstone string }{
		{"", `p.t null {"id":1}`, "dropped", "p.t null null"},
		{"delete.tombstone.handling.mode=rewrite|add.fields=op,source.lsn:pos|add.headers=table", `p.t null {"id":1,"__deleted":"false","__op":"c","__pos":5} __table="t"`,
			`p.t null {"id":1,"__deleted":"true","__op":"d","__pos":5} __table="t"`, "dropped"},
		{"delete.tombstone.handling.mode=delete-to-tombstone", `p.t null {"id":1}`, "p.t null null", "dropped"},
	} {
		config := map[string]string{"transforms": "u", "transforms.u.type": "io.debezium.transforms.ExtractNewRecordState"}
		for _, one := range strings.Split(c.keys, "|") {
			if name, value, ok := strings.Cut(one, "="); ok {
				config["transforms.u."+name] = value
			}
		}
		chain, wrong := transform.Compile(config)
		if len(wrong) > 0 {
			t.Fatal(wrong)
		}
		for want, r := range map[string]*sdk.Record{"1" + c.insert: event("c", nil, row), "2" + c.deletion: event("d", row, nil), "3" + c.tombstone: {Topic: "p.t"}} {
			keep, err := chain.Apply(r)
			got := "dropped"
			if keep {
				got = text(t, r)
			}
			if err != nil || got != want[1:] {
				t.Errorf("%s: got %s, %v, want %s", c.keys, got, err, want)
			}
		}
	}
}

// TestInvalidConfig checks that each problem names its property.
func TestInvalidConfig(t *testing.T) {
	_, wrong := transform.Compile(map[string]string{
		"transforms": "a,b", "transforms.a.type": "RegexRouter", "transforms.a.regex": "(", "transforms.a.replacment": "x", "transforms.b.type": "Nope", "transforms.c.type": "Filter", "transforms.b.predicate": "p",
	})
	got := ""
	for _, p := range wrong {
		got += p.Key + "\n"
	}
	for _, key := range []string{"transforms.a.regex", "transforms.a.replacement", "transforms.a.replacment", "transforms.b.type", "transforms.c.type", "transforms.b.predicate"} {
		if !strings.Contains(got, key+"\n") {
			t.Errorf("%s is not named in\n%s", key, got)
		}
	}
}

// A name with quotes or a comment matches no field, so the record would keep its value.
func TestHiddenFieldsRejectQuotesAndComments(t *testing.T) {
	for kind, key := range map[string]string{"MaskField$Value": "fields", "ReplaceField$Value": "exclude"} {
		for value, valid := range map[string]bool{`"card"`: false, `id, 'card'`: false, "card # personal": false, "id, #text": true, "card number": true} {
			_, wrong := transform.Compile(map[string]string{"transforms": "a", "transforms.a.type": kind, "transforms.a." + key: value})
			if (len(wrong) == 0) != valid {
				t.Errorf("%s with %s: %v", kind, value, wrong)
			}
		}
	}
}

// TestOutboxNumbers checks that integers in an outbox payload stay exact.
func TestOutboxNumbers(t *testing.T) {
	chain, wrong := transform.Compile(map[string]string{"transforms": "o", "transforms.o.type": "io.debezium.transforms.outbox.EventRouter", "transforms.o.table.expand.json.payload": "true"})
	if len(wrong) > 0 {
		t.Fatal(wrong)
	}
	schema, row := sdk.Infer(map[string]any{"op": "c", "after": map[string]any{"id": "1", "aggregatetype": "order", "aggregateid": "7", "type": "made", "payload": `{"orderId":12345678901234567,"n":3}`}})
	r := &sdk.Record{Topic: "outbox", Value: sdk.Data{Schema: schema, Value: row}}
	if keep, err := chain.Apply(r); err != nil || !keep {
		t.Fatal(keep, err)
	}
	if got := text(t, r); !strings.Contains(got, `{"n":3,"orderId":12345678901234567}`) {
		t.Error(got)
	}
}

// TestUnwrapDeletions checks that by default a delete yields one tombstone, whether the topic has
// the delete event, its tombstone or both. The older properties must behave as in Debezium.
func TestUnwrapDeletions(t *testing.T) {
	for keys, want := range map[string]string{
		"":                             "1 2 3",
		"drop.tombstones=false":        "1 3",
		"drop.tombstones=true":         "",
		"delete.handling.mode=none":    "1 2",
		"delete.handling.mode=rewrite": "1* 2*",
	} {
		config := map[string]string{"transforms": "u", "transforms.u.type": "ExtractNewRecordState"}
		if name, value, ok := strings.Cut(keys, "="); ok {
			config["transforms.u."+name] = value
		}
		chain, wrong := transform.Compile(config)
		if len(wrong) > 0 {
			t.Fatal(wrong)
		}
		var got []string
		for _, step := range []string{"1 deleted", "1 tombstone", "2 deleted", "3 tombstone"} {
			r := &sdk.Record{Topic: "t", Key: sdk.Data{Value: step[:1]}}
			if strings.HasSuffix(step, "deleted") {
				r.Value.Value = map[string]any{"op": "d", "before": map[string]any{}, "after": nil}
			}
			if keep, err := chain.Apply(r); err != nil {
				t.Fatal(err)
			} else if keep && r.Value.Value == nil {
				got = append(got, step[:1])
			} else if keep {
				got = append(got, step[:1]+"*")
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("with %q come %v, want %s", keys, got, want)
		}
	}
}

// TestZoneNames checks that a time with a zone abbreviation is either parsed in that zone or
// rejected. It must never be treated as UTC.
func TestZoneNames(t *testing.T) {
	pattern, err := sdk.ParseTimePattern("yyyy-MM-dd HH:mm z")
	if err != nil {
		t.Fatal(err)
	}
	for zone, want := range map[string]string{"UTC": "12:00:00", "GMT": "12:00:00", "CEST": "10:00:00", "PST": "20:00:00", "XYZ": "unknown time zone XYZ"} {
		if got := fmt.Sprint(pattern.Parse("2024-02-29 12:00 " + zone)); !strings.Contains(got, want) {
			t.Errorf("noon in %s is %s", zone, got)
		}
	}
}

func TestRegexTimeoutFailsTheRecord(t *testing.T) {
	chain, wrong := transform.Compile(map[string]string{
		"transforms": "x", "transforms.x.type": "org.apache.kafka.connect.transforms.RegexRouter",
		"transforms.x.regex": "(?!_)(a|aa)+b", "transforms.x.replacement": "y",
	})
	if len(wrong) > 0 {
		t.Fatal(wrong)
	}
	if _, err := chain.Apply(&sdk.Record{Topic: strings.Repeat("a", 200)}); !errors.Is(err, regex.ErrTimeout) {
		t.Errorf("got %v", err)
	}
}
