package main

import (
	"regexp"
	"testing"
)

func TestVersionFlagPrintsWhatTheCommandPrints(t *testing.T) {
	for _, format := range []string{"table", "json"} {
		command := invoke(nil, "", "version", "--format", format)
		flag := invoke(nil, "", "--version", "--format", format)
		if flag != command || !regexp.MustCompile(`v\d+\.\d+\.\d+`).MatchString(command) {
			t.Errorf("the command prints %q, and the flag prints %q", command, flag)
		}
	}
}
