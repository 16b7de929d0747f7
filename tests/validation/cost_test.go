package validation

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

var costRecords = flag.Int("records", 100_000, "records for each topic in each of TestCost's five rounds")

func (s *site) cpuSeconds() float64 {
	found := regexp.MustCompile(`\nprocess_cpu_seconds_total (\S+)`).FindStringSubmatch(s.get("http://" + s.node.HTTP + "/metrics"))
	seconds, err := strconv.ParseFloat(found[1], 64)
	s.must(err)
	return seconds
}

// TestCost prints the broker's CPU time for records of about 100 bytes, without replication or consumers.
func TestCost(t *testing.T) {
	peer.Heavy(t)
	const rounds = 5
	const avro = `{"type":"record","name":"R","fields":[{"name":"id","type":"long"},{"name":"user","type":"string"},{"name":"price","type":"double"},{"name":"note","type":"string"}]}`
	cases := []struct{ name, configs, kind, schema string }{
		{"off", "", "AVRO", avro},
		{"ids", validated, "AVRO", avro},
		{"avro", payloads, "AVRO", avro},
		{"protobuf", payloads, "PROTOBUF", `syntax="proto3"; message R { int64 id = 1; string user = 2; double price = 3; string note = 4; }`},
		{"json", payloads, "JSON", `{"properties":{"id":{"type":"integer"},"user":{"type":"string"},"price":{"type":"number"},"note":{"type":"string"}}}`},
	}
	for _, perBatch := range []int{150, 7000} { // the default batch sizes of Java and librdkafka
		t.Run(fmt.Sprint(perBatch), func(t *testing.T) {
			s := newSite(t).withRegistry()
			nanos := make([]float64, len(cases))
			for range rounds {
				for i, c := range cases {
					s.cli("topic create " + c.name + " -c file.delete.delay.ms=0" + c.configs)
					value := s.register(c.name+"-value", c.kind, c.schema) + s.encode(c.kind, c.schema)
					b := s.batch(c.name, batch.BuilderOptions{}, values(slices.Repeat([]string{value}, perBatch)...)...)
					s.expect("NONE", b)
					batches := *costRecords/perBatch + 1
					if c.kind == "JSON" {
						batches = batches/20 + 1
					}
					before := s.cpuSeconds()
					for range batches {
						s.contains(s.send(b), "NONE")
					}
					nanos[i] += 1e9 * (s.cpuSeconds() - before) / float64(rounds*batches*perBatch)
				}
				s.cli("topic delete off ids avro protobuf json")
			}
			for i, c := range cases {
				t.Logf("%-8s %6.0f ns per record, ratio %.2f", c.name, nanos[i], nanos[i]/nanos[0])
			}
		})
	}
}

func (s *site) encode(kind, text string) string {
	parsed, err := schema.Parse(schema.Type(kind), text)
	s.must(err)
	codec, err := serde.NewCodec(parsed)
	s.must(err)
	payload, err := codec.FromJSON([]byte(`{"id":1234567,"user":"ann@example.com","price":12.5,"note":"` + strings.Repeat("x", 65) + `"}`))
	s.must(err)
	return string(payload)
}
