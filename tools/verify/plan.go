package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// step is a row of the report.
type step struct {
	name     string
	commands []command
	// list returns the commands if they are too expensive to find in advance.
	list func(context.Context) ([]command, error)
	// programs must be installed for the step to run.
	programs []string
	// noPeers means that the step needs only its programs, and nothing else that .ci/peers installs.
	noPeers bool
	// variable is the environment variable that names the directory or file of an outside suite.
	variable string
	// optional means that the run is complete even if the variable is not set.
	optional bool
	// always disables resuming, because the step's effects are outside the source tree.
	always bool
	// essential means that the later steps cannot run if this step fails.
	essential bool
}

// command is a list of arguments for env(1): variable assignments, a program and its arguments.
type command []string

func (c command) String() string { return strings.Join(c, " ") }

func commands(lines ...string) (list []command) {
	for _, line := range lines {
		list = append(list, strings.Fields(line))
	}
	return list
}

const (
	// goTest bypasses Go's test cache, which cannot see peers or the binary.
	goTest    = "go test -json -count=1 -vet=off -timeout=3h "
	heavyTest = "HEAVY_TESTS=1 HISTORIES=all MOLDAU_INSTALL=1 " + goTest
	// binary is the binary that all end-to-end tests run.
	binary = outDir + "/moldau"
)

// preparations returns the steps that must run before the selected steps.
func preparations(selected []step) []step {
	peers := step{name: "peers", always: true, commands: commands("HEAVY_TESTS=1 .ci/peers")}
	build := step{name: "build", always: true, essential: true, commands: commands("make build", "install bin/moldau "+binary)}
	if slices.ContainsFunc(selected, step.needsPeers) {
		return []step{peers, build}
	}
	return []step{build}
}

func (s step) needsPeers() bool {
	return !s.noPeers || slices.ContainsFunc(s.programs, func(program string) bool {
		_, err := exec.LookPath(program)
		return err != nil
	})
}

// plan returns all steps in the order in which they run.
func plan(areas []area, fuzzTime string) []step {
	var heavy, race, fuzz []step
	for _, a := range areas {
		h := step{name: a.name + "/heavy"}
		r := step{name: a.name + "/race", programs: []string{"gcc"}}
		f := step{name: a.name + "/fuzz"}
		for _, p := range a.packages {
			if !p.hasTests {
				continue
			}
			if a.name != otherArea {
				h.commands = append(h.commands, strings.Fields(heavyTest+p.dir))
			}
			r.commands = append(r.commands, strings.Fields("CGO_ENABLED=1 "+goTest+"-race "+p.dir))
			for _, target := range p.fuzzTargets {
				flags := fmt.Sprintf("-run=^$ -fuzz=^%s$ -fuzztime=%s ", target, fuzzTime)
				f.commands = append(f.commands, strings.Fields(goTest+flags+p.dir))
			}
		}
		heavy, race, fuzz = append(heavy, h), append(race, r), append(fuzz, f)
	}
	steps := slices.Concat(heavy, outsideSuites(), race, fuzz, singleSteps())
	return slices.DeleteFunc(steps, func(s step) bool { return s.commands == nil && s.list == nil })
}

func singleSteps() []step {
	return []step{
		{name: "broker/purego", commands: commands(
			"go build -tags=purego -ldflags=-w -o /dev/null ./cmd/moldau",
			goTest+"-tags=purego ./broker/batch/...")},
		{name: "cluster/chaos", commands: commands(
			"MOLDAU_CHAOS_DURATION=2m " + heavyTest + "-run=^TestCopiedExactlyOnceByOthers$ ./tests/cluster")},
		powerLoss(),
		{name: "cluster/half-broken", programs: []string{"ip", "nft", "mkfs.ext4"}, commands: commands(
			goTest+"-run=^TestFault$ ./tests/halfbroken -fault-duration=30s",
			goTest+"-run=^TestLatencyWithSlowDisk$ ./tests/halfbroken -fault-duration=30s",
			goTest+"-run=^TestNoDemotion$ ./tests/halfbroken -overload-duration=10m")},
		{name: "cluster/cross-zone", programs: []string{"ip", "nft"}, commands: commands(goTest + "./tests/crosszone -figures")},
		{name: "cluster/soak", commands: commands(goTest + "-run=^TestSoak$ ./tests/soak -seed=1 -duration=15m")},
		{name: "cluster/soak-upgrade", commands: commands(goTest + "-run=^TestSoak$ ./tests/soak -seed=1 -duration=15m -upgrade")},
		{name: "install/cross", commands: commands("make cross")},
		{name: "install/compat", noPeers: true, commands: commands("make compat")},
		{name: "kubernetes/operator", noPeers: true, commands: commands("make operator-ci")},
		{name: "all/cover", commands: commands("make cover ONLY=")},
		{name: "sim/seeds", commands: commands("make sim-ci", "make regressions")},
		{name: "sim/determinism", commands: commands("go run ./sim/host determinism -scenario all")},
		{name: "sim/plants", list: plants},
	}
}

// powerLoss has the rounds and the seed in its command, so a short run does not count for a later full one.
func powerLoss() step {
	flags := fmt.Sprintf("-loss-rounds=%s -loss-seed=%s", cmp.Or(os.Getenv("ROUNDS"), "10"), cmp.Or(os.Getenv("SEED"), "1"))
	return step{
		name:     "cluster/power-loss",
		noPeers:  true,
		programs: []string{"ip", "nft", "mkfs.ext4", "mkfs.xfs"},
		commands: commands(goTest + "-run=^TestPowerLoss$ ./tests/cluster " + flags),
	}
}

func outsideSuites() []step {
	suite := func(name, variable string, programs []string, lines ...string) step {
		s := step{name: name, variable: variable, optional: true, programs: programs}
		for _, c := range commands(lines...) {
			// The directory is part of the command, so a result does not apply to another directory.
			s.commands = append(s.commands, slices.Insert(c, 0, variable+"="+os.Getenv(variable)))
		}
		return s
	}
	// make test-ksql accepts a part of the suite, which must not count as a pass here.
	ksql := suite("sql/ksql", "KSQL_TESTS", nil, "make test-ksql")
	for _, part := range []string{"query-validation-tests", "rest-query-validation-tests", "sql-tests"} {
		ksql.commands = append(ksql.commands, command{"ls", "-d", os.Getenv(ksql.variable) + "/" + part})
	}
	java := []string{"javac", "mvn", "python3"}
	return []step{
		suite("broker/kafka", "KAFKA_TESTS", java, ".ci/kafka-tests core"),
		suite("clients/kafka", "KAFKA_TESTS", java, ".ci/kafka-tests clients", ".ci/kafka-tests clients ShareConsumerTest"),
		suite("clients/strimzi", "STRIMZI_EXAMPLES", nil, heavyTest+"-run=Strimzi ./tests/apply"),
		suite("connect/debezium", "DEBEZIUM_EXAMPLES", nil, heavyTest+"-run=^TestDebeziumExamples$ ./connect"),
		suite("registry/karapace", "KARAPACE_SOURCE", nil, heavyTest+"-run=^TestKarapace$ ./tests/registry"),
		suite("rest/karapace", "KARAPACE_SOURCE", nil, heavyTest+"-run=^TestKarapace$ ./tests/rest"),
		suite("rest/openapi", "KAFKA_REST_OPENAPI", nil, heavyTest+"-run=^TestOpenAPI$ ./tests/rest"),
		ksql,
	}
}

func plants(ctx context.Context) (list []command, err error) {
	const run = "go run ./sim/host plants "
	names, err := output(ctx, strings.Fields(run+"-names")...)
	for name := range strings.FieldsSeq(names) {
		list = append(list, strings.Fields(run+"-only "+name))
	}
	return list, err
}

// selectSteps returns the steps whose area, kind or name is in the list. An empty list selects all steps.
func selectSteps(steps []step, list string) (selected []step, err error) {
	words := strings.Fields(strings.ReplaceAll(list, ",", " "))
	var areas, kinds, names []string
	for _, s := range steps {
		area, kind, _ := strings.Cut(s.name, "/")
		areas, kinds, names = append(areas, area), append(kinds, kind), append(names, s.name)
		explicit := slices.Contains(words, kind) || slices.Contains(words, s.name)
		if explicit || len(words) == 0 || slices.Contains(words, area) {
			s.optional = s.optional && !explicit
			selected = append(selected, s)
		}
	}
	for _, word := range words {
		if !slices.Contains(slices.Concat(areas, kinds, names), word) {
			return nil, fmt.Errorf("ONLY=%s matches no step: use an area (%s), a kind (%s) or AREA/KIND",
				word, distinct(areas), distinct(kinds))
		}
	}
	return selected, nil
}

func distinct(words []string) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(words))), ", ")
}
