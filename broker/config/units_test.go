package config

import "testing"

func TestStaticPropertiesTakeUnits(t *testing.T) {
	b, _, err := Load([]Property{{Name: "log.retention.ms", Value: "1w"}})
	if err != nil || b.Static["log.retention.ms"] != "604800000" {
		t.Fatalf("got %+v and %v", b, err)
	}
	if _, _, err := Load([]Property{{Name: "log.retention.ms", Value: "6M"}}); err == nil {
		t.Error("6M can mean months, but was accepted")
	}
}
