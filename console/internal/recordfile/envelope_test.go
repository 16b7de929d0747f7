package recordfile

import (
	"bytes"
	"strings"
	"testing"

	"github.com/moldau/moldau/console/records"
)

func TestRecordOrData(t *testing.T) {
	for _, c := range [][2]string{
		{`{"timestamp":1799000000,"value":"21.5"}`, `null<{"timestamp":1799000000,"value":"21.5"}>`},
		{`{"timestamp":1799000000,"value":21.5}`, `null<{"timestamp":1799000000,"value":21.5}>`},
		{`{"offset":3,"value":"a"}`, `null<{"offset":3,"value":"a"}>`},
		{`{"value":"5"}{"value":5}`, `null<5> null<5>`},
		{`{"value":{"a":1},"headers":{"h":"x"}}`, `null<{"a":1}>h=<x>`},
		{`{"value":1,"headers":{"z":1,"a":null,"z":""}}`, `null<1>z=<1>a=nullz=<>`},
		{`{"value":1,"headers":[["a",null],["a","b"]]}`, `null<1>a=nulla=<b>`},
		{`{"partition":1,"timestamp":5,"key":"a","value":1}`, `<a><1>`},
		{`{"value":1,"headers":[["a","b","c"]]}`, "error: line 1: the headers must"},
		{`{"value":1,"headers":["a","b"]}`, "error: line 1: the headers must"},
		{`{"timestamp":5,"key":"a","value":1}`, "error: line 1: the object can be"},
		{`{"key":"a","value":1,"Topic":"t"}`,
			`error: line 1: the object can be a message or data, because it has the member "Topic"`},
		{`{"":0,"value":1,"headers":{}}`, "error: line 1: the object can be"},
		{`{"key":"a","value":1,"timestamp":"today"}`, "error: line 1: the object can be"},
		{`{"key":"a","value":1,"transaction":"t7"}`, "error: line 1: the object can be"},
		{`{"key":"a","title":"b"}{"value":1,"unit":"m"}`, `null<{"key":"a","title":"b"}> null<{"value":1,"unit":"m"}>`},
		{`{"key":"a"}`, "error: line 1: the object has a key but no value"},
		{"# orders\n```json\n{\"id\":1}\r\n // two\r\n{\"id\":2}\n```", `null<{"id":1}> null<{"id":2}>`},
		{"```\n[{\"id\":1}]\n```\n", `null<{"id":1}>`},
		{"# orders\n{\"id\":1}\n{id}", "error: line 3 is not valid JSON"},
		{"```csv\r\nkey,value\r\na,1\r\n```\r\n", "<a><1>"},
		{"# orders\nkey,value\n#1,a\n", "<#1><a>"},
	} {
		got := read(c[0], false)
		isExpectedError := strings.HasPrefix(c[1], "error") && strings.HasPrefix(got, c[1])
		if got != c[1] && !isExpectedError {
			t.Errorf("%s: got %s, want %s", c[0], got, c[1])
		}
	}
}

func TestFilesOfEarlierReleases(t *testing.T) {
	const want = "<\x00\x01><=1>a=<b=c>n=null null<>"
	for _, file := range []string{
		`{"partition":0,"offset":0,"timestamp":5,"key":null,"keyBase64":"AAE=","value":"=1",` +
			`"headers":[["a","b=c"],["n",""]],"headerForms":["text","null"]}` + "\n" +
			`{"partition":0,"offset":1,"timestamp":5,"key":null,"value":""}` + "\n",
		"\ufeffpartition,offset,timestamp,key,value,headers,forms\r\n" +
			"0,0,1970-01-01 00:00:00.005,\"AAE=\",\"'=1\",\"a=b=c\nn=\",key:binary header2:null\r\n" +
			"0,1,1970-01-01 00:00:00.005,,,,value:empty\r\n",
	} {
		got := read(file, false)
		if got != want {
			t.Errorf("%q: got %q, want %q", file, got, want)
		}
	}
}

func TestEditedCellReplacesExportedBytes(t *testing.T) {
	value := cellsOf("value", new(`{"n":1}`), "AAAAAAEC")
	file := "value,forms,valueBase64\n" + cell(value.text) + "," + strings.Join(value.forms, " ") + "," + value.base
	for text, want := range map[string]string{
		file: "null<\x00\x00\x00\x00\x01\x02>", strings.Replace(file, ":1}", ":2}", 1): `null<{"n":2}>`,
	} {
		got := read(text, false)
		if got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestMaskedTextIsValidUTF8(t *testing.T) {
	list := []*records.Record{{Value: []byte("{\"email\":\"jana\",\"name\":\"caf\xe9\"}")}}
	_, table := written(t, list, records.Masks{{"value", "email"}})
	if bytes.Contains([]byte(table), []byte{0xe9}) || !strings.HasSuffix(table, "masked,,\r\n") {
		t.Errorf("got %q", table)
	}
}

func TestColumnWithoutName(t *testing.T) {
	for file, want := range map[string]string{
		",id,item\n0,7,tea\n":      "column 1 has no name: name it in the header row, or remove it",
		"id,item,\n7,tea, green\n": "which has no name: quote text",
	} {
		if got := read(file, true); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", file, got, want)
		}
	}
}
