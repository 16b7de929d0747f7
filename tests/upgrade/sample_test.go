package upgrade

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/node"
)

var writeSamples = flag.Bool("write-samples", false, "create the missing samples with the programs of their releases")

// ending is the way in which the processes of a sample have exited. It is the suffix of the sample's name.
type ending string

const (
	stopped ending = ""
	killed  ending = "-killed"
)

// sample is a directory that the programs of a release wrote. A stopped sample has completed round 0. A killed one
// continues the stopped sample of its release and kind, and has also completed round 1.
type sample struct {
	release release
	kind    *kind
	ending  ending
}

var samples = []sample{
	{v01, &firstKind, stopped},
	{v02, &servicesKind, stopped},
	{v03, &servicesKind, stopped},
	{v03, &queriesKind, stopped},
	{v03, &queriesKind, killed},
	{v04, &servicesKind, stopped},
	{v04, &servicesKind, killed},
	{v04, &queriesKind, stopped},
	{v04, &queriesKind, killed},
	{v05, &servicesKind, stopped},
	{v05, &servicesKind, killed},
	{v05, &queriesKind, stopped},
	{v05, &queriesKind, killed},
	{v05, &recoveredKind, stopped},
	{v05, &recoveredKind, killed},
	{v05, &zonesKind, stopped},
	{v05, &zonesKind, killed},
}

// kind describes the processes and the contents of samples.
type kind struct {
	// suffix follows the commit in a sample's name.
	suffix string
	// onHosts is set if the nodes store each other's addresses, which only test hosts can provide again.
	onHosts bool
	// prepare runs before the first start. It may be nil.
	prepare func(t *testing.T, at place)
	start   func(t *testing.T, at place) *system
	parts   []part
}

// place is a sample's directory, with the binary that runs on it.
type place struct {
	release     release
	binary, dir string
	// network is nil unless the kind needs test hosts.
	network *hosts.Network
}

// part is one kind of stored data. Each of its functions may be nil.
type part struct {
	// since is the first release whose samples have the data.
	since release
	// write stores the data of round 0.
	write func(s *system)
	// check checks the data that no round changes. It may run only once on a directory.
	check func(s *system)
	// advance adds the input of a later round, and checks all results so far.
	advance func(s *system, round int)
}

func (s sample) name() string { return s.release.commit + s.kind.suffix + string(s.ending) }

func (s sample) archive() string { return filepath.Join(testdata, s.name()+".tar.gz") }

// testdata is an absolute path, because the tests change their working directory.
var testdata = func() string {
	path, err := filepath.Abs("testdata")
	if err != nil {
		panic(err)
	}
	return path
}()

// unpack returns a new directory with the sample's files.
func (s sample) unpack(t *testing.T) string {
	dir := t.TempDir()
	if s.kind == &firstKind {
		unpackFirstRelease(t, dir)
		return dir
	}
	tar(t, "-xzf", s.archive(), "-C", dir)
	return dir
}

// unpack returns a new directory with the stopped services of a release.
func unpack(t *testing.T, r release) string { return sample{r, &servicesKind, stopped}.unpack(t) }

func tar(t *testing.T, args ...string) {
	t.Helper()
	out, err := exec.Command("tar", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("tar %v: %v: %s", args, err, out)
	}
}

// run calls body with a binary, in a network of test hosts if the sample needs one. It must be a test's last statement.
func (s sample) run(t *testing.T, binary func() string, body func(at place)) {
	if !s.kind.onHosts {
		body(place{release: s.release, binary: binary()})
		return
	}
	hosts.RunPrepared(t, binary, func(network *hosts.Network, prepared string) {
		body(place{release: s.release, binary: prepared, network: network})
	})
}

func (s sample) parts() (parts []part) {
	for _, p := range s.kind.parts {
		if p.since.level <= s.release.level {
			parts = append(parts, p)
		}
	}
	return parts
}

func (s sample) advance(running *system, round int) {
	for _, p := range s.parts() {
		if p.advance != nil {
			p.advance(running, round)
		}
	}
}

// TestWriteSamples creates the samples that have no file yet. It runs only with -write-samples.
func TestWriteSamples(t *testing.T) {
	if !*writeSamples {
		t.Skip("run with -write-samples")
	}
	for _, s := range samples {
		_, err := os.Stat(s.archive())
		if err == nil || s.kind == &firstKind {
			continue
		}
		t.Run(s.name(), func(t *testing.T) {
			s.run(t, func() string { return node.Released(t, s.release.commit) }, func(at place) { s.write(t, at) })
		})
	}
}

func (s sample) write(t *testing.T, at place) {
	if s.ending == stopped {
		at.dir = t.TempDir()
		s.writeStopped(t, at)
	} else {
		at.dir = sample{s.release, s.kind, stopped}.unpack(t)
		running := s.kind.start(t, at)
		s.advance(running, 1)
		running.killWithJournal()
	}
	found := filesWith(t, at.dir, []string{at.dir, secretWord})
	if len(found) > 0 {
		t.Errorf("the sample has a path of this machine, or plaintext of an encrypted log: %q", found)
	}
	if !t.Failed() {
		tar(t, "-czf", s.archive(), "--owner=0", "--group=0", "--numeric-owner", "-C", at.dir, ".")
	}
}

func (s sample) writeStopped(t *testing.T, at place) {
	if s.kind.prepare != nil {
		s.kind.prepare(t, at)
	}
	running := s.kind.start(t, at)
	for _, p := range s.parts() {
		if p.write != nil {
			p.write(running)
		}
	}
	running.stop()
}

// TestSamplesContinue starts this version on each sample. It must return everything that the release has stored, and
// compute the right results from further input.
func TestSamplesContinue(t *testing.T) {
	for _, s := range samples {
		t.Run(s.name(), func(t *testing.T) {
			if s != (sample{latest, &servicesKind, stopped}) {
				skipShort(t)
			}
			s.run(t, func() string { return currentBinary(t) }, func(at place) { s.read(t, at) })
		})
	}
}

func (s sample) read(t *testing.T, at place) {
	at.dir = s.unpack(t)
	running := s.kind.start(t, at)
	round := 1
	if s.ending == killed {
		running.expectRecords(map[string]int{journaledTopic: journaledRounds})
		round = 2
	}
	for _, p := range s.parts() {
		if p.check != nil {
			p.check(running)
		}
	}
	s.advance(running, round)
	running.expectLatestFeatures()
}

// expectLatestFeatures checks that the cluster has reached the level of the latest release without a finalization.
func (s *system) expectLatestFeatures() {
	s.expect("cluster status", pendingStatus)
	s.run("", "topic create features -c confluent.schema.validation.context.name=default")
	s.run("", "config alter group features -c share.auto.offset.reset=earliest")
	s.run("tea\n", "produce features")
	s.expect("consume features -n 1 --group-protocol consumer -g features", "tea")
}

// TestSamplesRollBack alternates between this version and the latest release. Each must continue from what the other
// has stored.
func TestSamplesRollBack(t *testing.T) {
	released := latest.binary(t)
	current := currentBinary(t)
	for _, s := range []sample{{latest, &queriesKind, stopped}, {latest, &recoveredKind, stopped}} {
		t.Run(s.name(), func(t *testing.T) {
			dir := s.unpack(t)
			for i, binary := range []string{current, released, current} {
				running := s.kind.start(t, place{release: latest, binary: binary, dir: dir})
				s.advance(running, i+1)
				running.stop()
			}
		})
	}
}
