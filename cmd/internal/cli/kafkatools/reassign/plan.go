package reassign

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// anyDir in a plan lets the broker choose the log directory.
const anyDir = "any"

// assignment holds the replicas of partitions.
type assignment = map[adminclient.Partition][]int32

// plan is the content of a reassignment file.
type plan struct {
	partitions []adminclient.Partition // in file order, with duplicates
	replicas   assignment
	dirs       map[replica]string // only for replicas that name a directory
}

func readPlan(path string) (plan, error) {
	p := plan{replicas: assignment{}, dirs: map[replica]string{}}
	file, err := tool.ReadJSON(path)
	if err != nil {
		return p, err
	}
	if file.CheckVersion(); !file.Has("partitions") {
		return p, file.Err()
	}
	for _, item := range file.Field("partitions").List() {
		partition, brokers := item.Partition(), []int32{}
		for _, id := range item.Field("replicas").List() {
			brokers = append(brokers, id.Int())
		}
		p.partitions, p.replicas[partition] = append(p.partitions, partition), brokers
		if !item.Has("log_dirs") {
			continue
		}
		dirs := item.Field("log_dirs").List()
		if len(dirs) != len(brokers) {
			item.Field("log_dirs").Fail("partition %s has %d replicas but %d log directories", partition, len(brokers), len(dirs))
			break
		}
		for i, dir := range dirs {
			if dir.Text() != anyDir {
				p.dirs[replica{partition, brokers[i]}] = dir.Text()
			}
		}
	}
	return p, file.Err()
}

// validate checks that a plan can be executed.
func (p plan) validate() error {
	var repeated []string
	for _, partition := range p.partitions {
		if len(p.replicas[partition]) == 0 {
			return tool.Failf("Partition replica list cannot be empty")
		}
		if twice := java.Duplicates(p.replicas[partition]); twice != nil {
			repeated = append(repeated, fmt.Sprintf("%s contains multiple entries for %s", partition, java.Join(java.Ints(twice), ",")))
		}
	}
	switch twice := java.Duplicates(p.partitions); {
	case len(p.partitions) == 0:
		return tool.Failf("Partition reassignment list cannot be empty")
	case twice != nil:
		return tool.Failf("Partition reassignment contains duplicate topic partitions: %s", java.Join(java.Partitions(twice), ","))
	case repeated != nil:
		return tool.Failf("Partition replica lists may not contain duplicate entries: %s", strings.Join(repeated, ". "))
	}
	return nil
}

// brokers returns the brokers of all replicas, with duplicates.
func (p plan) brokers() (ids []int32) {
	for _, partition := range p.partitions {
		ids = append(ids, p.replicas[partition]...)
	}
	return ids
}

// format returns an assignment in the format of a reassignment file.
func format(a assignment, dirs map[replica]location) string {
	type entry struct {
		Topic     string   `json:"topic"`
		Partition int32    `json:"partition"`
		Replicas  []int32  `json:"replicas"`
		LogDirs   []string `json:"log_dirs"`
	}
	entries := []entry{}
	for _, p := range adminclient.Sorted(a) {
		e := entry{Topic: p.Topic, Partition: p.Index, Replicas: a[p]}
		for _, broker := range a[p] {
			if dir := dirs[replica{p, broker}].current; dir != "" {
				e.LogDirs = append(e.LogDirs, dir)
			} else {
				e.LogDirs = append(e.LogDirs, anyDir)
			}
		}
		entries = append(entries, e)
	}
	text, _ := json.Marshal(entries) // these types always encode
	return `{"version":1,"partitions":` + string(text) + "}"
}

// formatCurrent formats an assignment with the log directories of its replicas.
func (s *session) formatCurrent(a assignment) (string, error) {
	var replicas []replica
	for _, p := range adminclient.Sorted(a) {
		for _, broker := range a[p] {
			replicas = append(replicas, replica{p, broker})
		}
	}
	dirs, err := s.locate(replicas)
	return format(a, dirs), err
}
