package main

import (
	"slices"
	"strings"
	"testing"
)

func TestOptions(t *testing.T) {
	o, err := parseOptions(nil)
	if err != nil || !slices.Equal(o.only, allParts()) || len(o.scenarios) < 6 || len(o.cluster) != 7 || o.rounds < 3 || o.othersMax != 0.15 || !o.kafka || !o.sync {
		t.Errorf("by default %+v, %v", o, err)
	}
	full := o.scenarios
	o, err = parseOptions(strings.Fields("-quick -only start,compare -scenarios lone,consume -kafka=false -others-max 20"))
	if err != nil || !slices.Equal(o.only, []string{"start", "compare"}) || len(o.scenarios) != 2 || len(o.cluster) != 2 || o.rounds != 1 || o.kafka || o.othersMax != 0.2 {
		t.Errorf("%+v, %v", o, err)
	}
	for _, s := range o.scenarios {
		for _, f := range full {
			if s.Name == f.Name && s.Records*10 > f.Records {
				t.Errorf("%s is not small: %d records", s.Name, s.Records)
			}
		}
	}
	for _, wrong := range []string{"-only nothing", "-scenarios lone,,", "-rounds 0", "-scale 0", "-others-max -1", "-retries -1", "more", "-drivers go", "-nodes 2", "-also sync", "-also os,os", "-lag -1s", "-warm 2m -warm-max 1m", "-what"} {
		if _, err := parseOptions(strings.Fields(wrong)); err == nil {
			t.Errorf("%q is accepted", wrong)
		}
	}
}

// One set of servers runs the loads of both parts and all drivers.
func TestDefaultLoads(t *testing.T) {
	o, err := parseOptions(strings.Fields("-only defaults,latency -baseline v1 -drivers franz,replay -scenarios lz4,lagging,rate-1k"))
	if err != nil || o.checking {
		t.Fatalf("%+v, %v", o, err)
	}
	for nodes, want := range map[int]string{1: "lz4.franz lz4.replay rate-1k lagging", 3: "rate-1k lz4.franz lz4.replay"} {
		var names []string
		for _, s := range o.defaultLoads(nodes, o.drivers) {
			names = append(names, s.Name)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%d node(s): got %q, want %q", nodes, got, want)
		}
	}
}
