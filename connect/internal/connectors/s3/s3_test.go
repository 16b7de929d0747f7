package s3_test

import (
	"compress/gzip"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/connectors/s3"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

func start(t *testing.T) (*sdktest.S3, map[string]string) {
	b := sdktest.Bucket(t, "shop")
	return b, map[string]string{"s3.bucket.name": "shop", "store.url": b.URL, "aws.access.key.id": "a", "aws.secret.access.key": "b", "flush.size": "10"}
}

func numbers(n int) (out []sdk.Data) {
	for i := range n {
		out = append(out, sdk.Data{Value: map[string]any{"n": int64(i), "kind": fmt.Sprint("k", i%3)}})
	}
	return out
}

// TestKilled checks that after a hundred crashes each record is in S3 once, and that objects never
// change.
func TestKilled(t *testing.T) {
	for name, keys := range map[string][2]string{"default": {"flush.size", "10"}, "field": {"partitioner.class", "io.confluent.connect.storage.partitioner.FieldPartitioner"}} {
		t.Run(name, func(t *testing.T) {
			b, config := start(t)
			config[keys[0]], config["partition.field.name"] = keys[1], "kind"
			sdktest.New(t, s3.Sink(), config).KillSink(sdktest.Records("n", numbers(1000)...), 100, 3)
			lines := map[string]int{}
			for _, text := range b.Objects() {
				for line := range strings.Lines(text) {
					lines[line]++
				}
			}
			if len(lines) != 1000 || len(b.Changed()) > 0 {
				t.Errorf("%d lines, changed objects: %v", len(lines), b.Changed())
			}
			for line, n := range lines {
				if n != 1 {
					t.Errorf("%d times %s", n, line)
				}
			}
		})
	}
}

// TestNames checks that object names match Confluent's and Aiven's, and covers compression and
// multipart uploads.
func TestNames(t *testing.T) {
	b, config := start(t)
	config["s3.compression.type"], config["partitioner.class"], config["timestamp.extractor"], config["timezone"] = "gzip", "DailyPartitioner", "Record", "Europe/Prague"
	sdktest.New(t, s3.Sink(), config).KillSink(sdktest.Records("n", numbers(10)...), 0, 1)
	text, ok := b.Objects()["topics/n/year=2023/month=11/day=14/n+0+0000000000.json.gz"]
	if !ok {
		t.Fatal(b.Objects())
	}
	r, err := gzip.NewReader(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	if all, err := io.ReadAll(r); err != nil || strings.Count(string(all), "\n") != 10 {
		t.Errorf("%s, %v", all, err)
	}
	b, config = start(t)
	config["flush.size"], config["format.class"] = "3", "ByteArrayFormat"
	large := strings.Repeat("x", 30<<20)
	sdktest.New(t, s3.Sink(), config).KillSink(sdktest.Records("l", sdk.Data{Value: large}, sdk.Data{Value: "b"}, sdk.Data{Value: "c"}), 0, 1)
	if got := b.Objects()["topics/l/partition=0/l+0+0000000000.bin"]; got != large+"\nb\nc\n" {
		t.Errorf("an object in parts has %d bytes", len(got))
	}
}

// TestAivensLayout checks that Aiven's properties produce Aiven's object names and contents.
func TestAivensLayout(t *testing.T) {
	for keys, want := range map[string]string{
		"format.output.fields=key,value,offset,timestamp,headers":                                                             "map[t-0-0:aw==,YQ==,0,1700000000000,aA==:dg==;\n,,1,1700000000001,\n]",
		"format.output.type=jsonl|format.output.fields=key,value,timestamp":                                                   `map[t-0-0:{"key":"k","value":"a","timestamp":"2023-11-14T22:13:20Z"}` + "\n" + `{"key":null,"value":null,"timestamp":"2023-11-14T22:13:20.001Z"}` + "\n]",
		"format.output.type=json|format.output.envelope=false|aws.s3.prefix=in/":                                              "map[in/t-0-0:[\n\"a\",\nnull\n]]",
		"format.output.fields.value.encoding=none|file.name.template={{topic}}/{{partition}}-{{ start_offset:padding=true }}": "map[t/0-00000000000000000000:a\n\n]",
	} {
		b, config := start(t)
		config["flush.size"], config["file.compression.type"] = "2", "none"
		for key := range strings.SplitSeq(keys, "|") {
			name, value, _ := strings.Cut(key, "=")
			config[name] = value
		}
		records := sdktest.Records("t", sdk.Data{Value: "a"}, sdk.Data{})
		records[0].Key.Value, records[0].Headers = "k", []sdk.Header{{Name: "h", Data: sdk.Data{Value: "v"}}}
		sdktest.New(t, s3.Sink(), config).KillSink(records, 0, 1)
		if got := fmt.Sprint(b.Objects()); got != want {
			t.Errorf("%s gives %q", keys, got)
		}
	}
}
