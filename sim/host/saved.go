package main

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"flag"
	"fmt"
	"os"
	"strconv"

	"github.com/moldau/moldau/internal/codec/textfile"
)

// replaySuffix ends the name of the directory of a run of a scenario file. The run must not replace
// the directory that has the file.
const replaySuffix = "-replay"

// savedRun is the content of a scenario file. Each field is the value of a flag.
type savedRun struct {
	Scenario string `json:"scenario"`
	Seed     uint64 `json:"seed,string"`
	Duration string `json:"duration"`
	Engine   string `json:"engine"`
	Plant    string `json:"plant,omitzero"`
	Options  string `json:"options"`
}

// writeScenario writes the scenario file of a job.
func (r *runner) writeScenario(path string, j job) error {
	saved := savedRun{Scenario: j.scenario, Seed: j.seed, Duration: j.duration.String(), Engine: r.guest.Engine.String(), Plant: r.o.plant, Options: j.options}
	text, err := json.Marshal(saved, jsontext.WithIndent("  "))
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(text, '\n'), 0o644)
}

// readScenario reads a scenario file.
func readScenario(path string) (saved savedRun, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return saved, err
	}
	decoded, err := textfile.Decode(text)
	if err == nil {
		err = json.Unmarshal([]byte(decoded), &saved, json.RejectUnknownMembers(true))
	}
	if err != nil {
		return saved, fmt.Errorf("%s is not a scenario file: %w", path, err)
	}
	if saved.Scenario == "" {
		return saved, fmt.Errorf("%s is not a scenario file: the scenario is missing", path)
	}
	return saved, nil
}

// applyScenario sets flags from a scenario file. It returns an error if one of those flags was given.
func applyScenario(f *flag.FlagSet, path string) error {
	saved, err := readScenario(path)
	if err != nil {
		return err
	}
	for _, set := range [][2]string{
		{"scenario", saved.Scenario}, {"seeds", strconv.FormatUint(saved.Seed, 10)}, {"duration", saved.Duration},
		{"engine", saved.Engine}, {"plant", saved.Plant}, {"options", saved.Options},
	} {
		if given(f, set[0]) {
			return errors.New("-" + set[0] + " cannot be combined with -file: edit the file instead")
		}
		if err := f.Set(set[0], set[1]); err != nil {
			return fmt.Errorf("%s: invalid value %q for %s: %w", path, set[1], set[0], err)
		}
	}
	return nil
}

// given reports whether a flag was set.
func given(f *flag.FlagSet, name string) (found bool) {
	f.Visit(func(set *flag.Flag) { found = found || set.Name == name })
	return found
}
