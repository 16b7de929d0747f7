package codectest

import ()

// entry is a schema with sample values in the JSON form of package serde.
type entry struct {
	schema  string
	samples []string
}

func avroCorpus() []entry {
	field := func(typ string, values ...string) entry {
		e := entry{schema: `{"type":"record","name":"R","fields":[{"name":"v","type":` + typ + `}]}`}
		for _, v := range values {
			e.samples = append(e.samples, `{"v":`+v+`}`)
		}
		return e
	}
	return []entry{
		field(`"boolean"`, `true`),
		field(`"int"`, `-2147483648`, `1`),
		field(`"long"`, `9223372036854775807`),
		field(`"float"`, `0.1`, `"NaN"`, `"-Infinity"`, `3.4028235E38`, `-0.0`),
		field(`"double"`, `4.9E-324`, `"Infinity"`, `-0.0`),
		field(`"string"`, `"ä\"😀"`, `""`),
		field(`"bytes"`, `"\u0000ÿ"`, `""`),
		field(`{"type":"fixed","name":"F","size":2}`, `"ab"`),
		field(`{"type":"enum","name":"E","symbols":["A","B"]}`, `"B"`),
		field(`["string","null"]`, `null`, `{"string":"a"}`),
		field(`["null","int","long","string","bytes"]`, `null`, `{"long":1}`, `{"bytes":"a"}`),
		field(`{"type":"array","items":["null","long"]}`, `[]`, `[null,{"long":-1}]`),
		field(`{"type":"map","values":{"type":"array","items":"string"}}`, `{"b":["x"],"a":[],"":[""]}`),
		field(`{"type":"array","items":{"type":"record","name":"I","fields":[
			{"name":"a","type":["int","null"],"default":7},{"name":"b","type":"string"}]}}`,
			`[{"a":null,"b":"x"},{"a":{"int":1},"b":""}]`),
		field(`{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}`, `-1.28`, `0`, `92233720368547758.08`),
		field(`{"type":"fixed","name":"D","size":4,"logicalType":"decimal","precision":9,"scale":1}`, `-1.5`),
		field(`{"type":"int","logicalType":"date"}`, `-1`, `2147483647`),
		field(`{"type":"int","logicalType":"time-millis"}`, `86399999`),
		field(`{"type":"long","logicalType":"timestamp-millis"}`, `-1`, `9223372036854775807`),
	}
}

func protobufCorpus() []entry {
	message := func(fields string, samples ...string) entry {
		return entry{`syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
			message R { ` + fields + ` message I { int32 a = 1; repeated string b = 2; } enum E { X = 0; Y = 1; } }`, samples}
	}
	return []entry{
		message(`int32 a = 1; sint32 b = 2; uint32 c = 3; fixed32 d = 4; sfixed32 e = 5;`,
			`{"a":-1,"b":-2147483648,"c":4294967295,"d":4294967295,"e":-1}`),
		message(`int64 a = 1; sint64 b = 2; uint64 c = 3; fixed64 d = 4; sfixed64 e = 5;`,
			`{"a":-1,"b":"-9223372036854775808","c":"9223372036854775807","d":1,"e":-1}`),
		message(`float a = 1; double b = 2;`, `{"a":0.1,"b":5e-324}`, `{"a":"NaN","b":"-Infinity"}`, `{"a":-0.0,"b":-0.0}`),
		message(`bool a = 1; string b = 2; bytes c = 3;`, `{"a":true,"b":"ä😀","c":"AP8="}`),
		message(`optional int32 a = 1; optional string b = 2; optional bytes c = 3;`, `{}`, `{"a":0,"b":"","c":""}`),
		message(`E a = 1; repeated E b = 2;`, `{"a":"Y","b":["X","Y"]}`, `{"a":7,"b":[-1]}`),
		message(`repeated sint64 a = 1; repeated fixed32 b = 2 [packed = false];`, `{"a":[0,-1],"b":[1,2]}`),
		message(`I a = 1; repeated I b = 2;`, `{"a":{"a":1,"b":["x"]},"b":[{},{"a":2}]}`, `{"a":{"b":["y"]}}`),
		message(`oneof o { string a = 1; I b = 2; I c = 3; }`, `{"a":""}`, `{"b":{"a":1}}`, `{"b":{"b":["x"]}}`, `{"c":{}}`),
		// No map holds messages, because SQL reads an entry without a message as NULL, which is how it writes NULL.
		message(`map<string, int32> a = 1; map<string, bytes> b = 2;`, `{"a":{"":0,"k":1},"b":{"k":"AA=="}}`, `{"b":{"k":""}}`),
		message(`google.protobuf.Int64Value a = 1; google.protobuf.StringValue b = 2;`, `{"a":5,"b":""}`, `{"a":0,"b":"x"}`),
		message(`google.protobuf.Timestamp a = 1;`, `{"a":"1969-12-31T23:59:59.999Z"}`, `{"a":"9999-12-31T23:59:59Z"}`),
	}
}
