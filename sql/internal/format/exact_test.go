package format

import (
	"fmt"
	"testing"
)

func TestExactJSON(t *testing.T) {
	g := target(JSON, "P TIMESTAMP, E DATE, D DOUBLE")
	expect(t, read(g, `{"p":"20240101","d":1e999}`), `{"P":20240101,"E":null,"D":"Infinity"}`)
	g.ExactIntegers = true
	expect(t, read(g, `{"p":"20240101","e":"19700103"}`), `{"P":1704067200000,"E":2,"D":null}`)
	expect(t, read(g, `{"p":"19700101T010001.5+01"}`), `{"P":1500,"E":null,"D":null}`)
	expect(t, read(g, `{"p":"20249999","e":20240101}`), `{"P":20249999,"E":20240101,"D":null}`)
	expect(t, read(g, `{"d":1e999}`), "error: out of range for DOUBLE")
	expect(t, read(g, `{"d":1e999}`, true, true, false), "error: out of range for DOUBLE")
}

func TestDoubleThatOverflowsInText(t *testing.T) {
	for name, layout := range map[Name]string{JSON: `{"d":"%s"}`, Delimited: "%s"} {
		g := target(name, "D DOUBLE")
		record := func(text string) string { return fmt.Sprintf(layout, text) }
		expect(t, read(g, record("1e999")), `{"D":"Infinity"}`)
		g.ExactIntegers = true
		expect(t, read(g, record("1e999")), "error: out of range for DOUBLE")
		expect(t, read(g, record("-Infinity")), `{"D":"-Infinity"}`)
	}
}

func TestShortestTextOfADouble(t *testing.T) {
	if !IsDouble("5.684341886080802e-14") { // 2^-44 is nearer to 5.684341886080801e-14
		t.Error("a DOUBLE does not keep its own text")
	}
}

func TestSampledStructLosesNoMember(t *testing.T) {
	g := target(JSON, "N INT, A STRUCT<X INT>")
	g.Spec.Sampled = true
	expect(t, read(g, `{"other":1,"a":{"x":1,"y":null}}`), `{"N":null,"A":{"X":1}}`)
	expect(t, read(g, `{"n":1,"a":{"x":1,"y":2}}`, true, false), `{"N":1,"A":null}`)
	for _, data := range []string{`{"a":{"x":1,"y":2}}`, `{"a":{"x":1,"X":2}}`, `{"N":1,"n":2}`} {
		expect(t, read(g, data), "error: the inferred type STRUCT")
	}
}

func TestAvroDateInAnotherColumn(t *testing.T) {
	dates := target(Avro, "D DATE")
	data := write(dates, `{"D":2}`)
	for columns, want := range map[string]string{"D TIMESTAMP": `{"D":172800000}`, "D TIME": "error: cannot read the Avro type date as TIME"} {
		g := target(Avro, columns)
		g.Registry = dates.Registry
		expect(t, read(g, data), `{"D":2}`)
		g.ExactIntegers = true
		expect(t, read(g, data), want)
	}
}
