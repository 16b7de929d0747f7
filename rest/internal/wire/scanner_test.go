package wire

import "testing"

func TestScannerFindsTheEndAtEverySplit(t *testing.T) {
	for _, object := range []string{`{}`, `{"a":"}\"{","b":[{},"\\"]}`, `{"\\\\":"\\\"]"}`} {
		text := []byte(object + `{"next":1}`)
		for split := range len(object) {
			var s scanner
			if complete, err := s.scan(text[:split]); complete || err != nil {
				t.Fatalf("%s ends before byte %d: %v", object, split, err)
			}
			if complete, err := s.scan(text); !complete || err != nil || s.at != len(object) {
				t.Fatalf("%s, split at %d, ends at %d: %v", object, split, s.at, err)
			}
		}
	}
}
