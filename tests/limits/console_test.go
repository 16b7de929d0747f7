package limits

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/wait"
)

func consoleDimensions() []dimension {
	console := []string{"console"}
	csvHeader := "measurement_column_0"
	for column := 1; column < 40; column++ {
		csvHeader += fmt.Sprint(",measurement_column_", column)
	}
	csvRow := strings.Repeat("17,", 39) + "17\n"
	jsonLine := `{"key":"7","value":"warm","headers":{"a":"1","b":"2","c":"3"}}` + "\n"
	return []dimension{
		{"groups", console, 150, commitOffsets, listGroups},
		{"csv-size", console, 55_000, createReadings, func(s *site, rows int) {
			s.must(importFile(s, "?whole=1", repeated(csvHeader+"\n", csvRow, rows), rows))
		}},
		{"json-size", console, 100_000, createReadings, func(s *site, rows int) {
			s.must(importFile(s, "", repeated("", jsonLine, rows), rows))
		}},
		{"imports", console, 1, createReadings, func(s *site, imports int) {
			const rows = 60_000
			file := repeated("value\n", strings.Repeat("x", 1000)+"\n", rows)
			s.concurrently(imports, func(int) error { return importFile(s, "", file, rows) })
		}},
	}
}

const groupTopics, groupPartitions = 20, 50

// commitOffsets creates groups that are one record behind in each of 1,000 partitions.
func commitOffsets(s *site, groups int) {
	client := s.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	var offsets kadm.Offsets
	var records []*kgo.Record
	for i := range groupTopics {
		topic := fmt.Sprint("topic", i)
		s.createTopic(topic, groupPartitions)
		for partition := range int32(groupPartitions) {
			records = append(records, &kgo.Record{Topic: topic, Partition: partition, Value: []byte("v")})
			offsets.AddOffset(topic, partition, 0, -1)
		}
	}
	s.must(client.ProduceSync(s.t.Context(), records...).FirstErr())
	for i := range groups {
		s.await(func() error {
			results, err := kadm.NewClient(client).CommitOffsets(s.t.Context(), fmt.Sprint("group", i), offsets)
			return cmp.Or(err, results.Error())
		})
	}
}

// listGroups waits for the first poll of a new console. A console that is already running polls less often after
// a slow poll.
func listGroups(s *site, groups int) {
	s.restart()
	s.await(func() error {
		var list struct {
			Total  int
			Groups []struct{ Lag int }
		}
		err := s.try(http.MethodGet, s.url["console"]+"/api/clusters/-/groups?sort=lag", nil, &list)
		if err != nil || list.Total != groups {
			return fmt.Errorf("%d groups are listed: %v", list.Total, err)
		}
		lag := list.Groups[len(list.Groups)-1].Lag
		return wait.Expect(lag == groupTopics*groupPartitions, "a group has a lag of %d", lag)
	})
}

func createReadings(s *site, _ int) { s.createTopic("readings", 3) }

func repeated(header, row string, rows int) []byte {
	return append([]byte(header), bytes.Repeat([]byte(row), rows)...)
}

func importFile(s *site, query string, file []byte, rows int) error {
	var result struct{ Records int }
	err := s.try(http.MethodPost, s.url["console"]+"/api/clusters/-/topics/readings/import"+query, file, &result)
	if err != nil {
		return err
	}
	return wait.Expect(result.Records == rows, "%d of %d records were imported", result.Records, rows)
}
